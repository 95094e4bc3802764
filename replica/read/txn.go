package read

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// txnGet answers a kv.TxnGet. It needs no snapshot, but this order: lock, record, last delete. A
// transaction that rolls forward meanwhile is then noticed by its lock or by its version.
func (r *Reader) txnGet(v View, q *kv.TxnGet) (kv.Status, error) {
	if status, err := r.check(&v, q.Key); status != kv.OK {
		return status, err
	}
	*q = kv.TxnGet{Key: q.Key, ID: q.ID, NowSec: v.NowSec}
	h, value, err := txnRow(v.Engine, apply.LockRow.Key(q.Key))
	if err != nil {
		return statusOf(err), err
	}
	if value != nil {
		switch l, err := txn.DecodeLock(value); {
		case err != nil:
			return kv.Corrupt, fmt.Errorf("lock %x: %w: %w", q.Key, engine.ErrCorruption, err)
		case l.ID != q.ID:
			q.Blocked = true
		case l.Live(v.NowSec):
			q.Record = kv.Record{Value: l.Row, Expire: l.Expire, Version: h.Index, WriteTimeMS: h.WriteTimeMS}
			return kv.OK, nil
		default:
			return kv.NotFound, v.uncertainty().check(record.LastMS(l.Expire))
		}
	}
	if _, status, err := r.get(v, q.Key, nil, &q.Record); status != kv.NotFound {
		q.Version = txn.Present(q.Record.Version)
		return status, err
	}
	if h, _, err = txnRow(v.Engine, apply.DeletedKey(q.Key)); err != nil {
		return statusOf(err), err
	}
	q.Version = txn.Absent(h.Index)
	return kv.NotFound, nil
}

// txnRow returns zero values if there is no such row.
func txnRow(src Source, k []byte) (record.Header, []byte, error) {
	stored, found, err := src.Get(k, nil)
	if err != nil || !found {
		return record.Header{}, nil, err
	}
	return decodeRecord(k, stored)
}

// Overdue is what transactions have left in a shard beyond their deadlines.
type Overdue struct {
	// Locks are the digests of the locked records, by transaction.
	Locks map[uint64][][]byte
	// Monitors are those that are not finished, by their digests.
	Monitors map[[kv.DigestLen]byte]txn.Monitor
}

// These bound one Overdue to some megabytes. The rest is found once that is dealt with.
const (
	maxOverdueLocks    = 4 * txn.MaxWrites
	maxOverdueMonitors = 256
)

// FindOverdue lists the locks and unfinished monitors whose deadline has passed, up to the limits
// above. On an error it still returns what it has found.
func FindOverdue(v View) (Overdue, error) {
	o, locks := Overdue{Locks: map[uint64][][]byte{}, Monitors: map[[kv.DigestLen]byte]txn.Monitor{}}, 0
	lockErr := eachTxnRow(v, apply.LockRow, record.HeaderLen+txn.LockHeadLen, func(digest, value []byte) (bool, error) {
		l, err := txn.DecodeLock(value)
		if err == nil && txn.Overdue(l.Deadline, v.NowSec) {
			o.Locks[l.ID] = append(o.Locks[l.ID], bytes.Clone(digest))
			locks++
		}
		return locks < maxOverdueLocks, err
	})
	monitorErr := eachTxnRow(v, apply.MonitorRow, 0, func(digest, value []byte) (bool, error) {
		m, err := txn.DecodeMonitor(value)
		if err == nil && !m.Finished() && txn.Overdue(m.Deadline, v.NowSec) {
			m.Digests = bytes.Clone(m.Digests)
			o.Monitors[[kv.DigestLen]byte(digest)] = m
		}
		return len(o.Monitors) < maxOverdueMonitors, err
	})
	return o, errors.Join(lockErr, monitorErr)
}

// eachTxnRow visits the rows of one kind in the view's slots. A positive valuePrefix limits the
// bytes read of each row, header included. The slices are valid only during the call of visit.
func eachTxnRow(v View, kind apply.TxnRow, valuePrefix int, visit func(digest, value []byte) (more bool, err error)) error {
	lower, upper := kind.Bounds(v.Slots)
	rows := stream{
		shard: &shard{src: v.Engine}, span: kv.Span{Lower: lower, Upper: upper},
		options: engine.IterOptions{ValuePrefix: valuePrefix, Label: "overdue"},
	}
	return rows.each(timer{}, func(k, row []byte) (bool, error) {
		_, value, err := decodeRecord(k, row)
		if err != nil {
			return false, err
		}
		return visit(k[len(k)-kv.DigestLen:], value)
	})
}
