package apply

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// This file applies the steps of transactions that span records, and possibly shards, in tables of
// model bins. A transactional write leaves the record alone and stores the new value, called
// provisional, in a lock row. The lock blocks other writers. The state of the transaction as a
// whole is in its monitor row. Once it is decided, each lock is rolled forward or back by a step of
// its own. Only rolling forward changes the record, its index entries and the change feed.

// TxnRow is a kind of row that transactions over several records keep. Their keys are
//
//	engine.TxnPrefix │ kind u8 │ stored key
type TxnRow byte

// The kinds.
const (
	LockRow    TxnRow = 'l'
	MonitorRow TxnRow = 'm'
	deletedRow TxnRow = 'd'
)

// Key is that of the row for a stored key.
func (r TxnRow) Key(stored []byte) []byte {
	return slices.Concat(engine.TxnPrefix, []byte{byte(r)}, stored)
}

// Bounds enclose the rows of some slots.
func (r TxnRow) Bounds(s key.Slots) (lower, upper []byte) {
	lower, upper = s.Bounds()
	return r.Key(lower), r.Key(upper)
}

// DeletedKey names the row whose version says when a transaction last deleted a record in the slot
// of a stored key.
func DeletedKey(stored []byte) []byte {
	return append(deletedRow.Key(stored[:key.SlotLen]), make([]byte, kv.DigestLen)...)
}

// ForgetTransactions deletes all locks and monitors, and the notes of duplications.
func ForgetTransactions(b *engine.Batch) {
	b.DeleteRange(LockRow.Bounds(key.AllSlots))
	b.DeleteRange(MonitorRow.Bounds(key.AllSlots))
	b.DeleteRange(NoteRow.Bounds(key.AllSlots))
}

// lockCount saves writes a lookup while a shard has no locks. It is derived from what is stored.
type lockCount struct {
	of key.Slots // for which n holds; others after a start or a split
	// n may be too high, which only costs lookups, but must never be too low.
	n int
	// generations is set if the shard may have a generationRow. It saves creations a lookup in the same way.
	generations bool
}

// heldLock is a stored lock. Its row is valid until the next lookup.
type heldLock struct {
	txn.Lock
	provisional found // Row and Expire, with the version and time of the last write under the lock
}

// lock returns the lock on a record, or nil. The first call after a start or a split counts the
// shard's locks, so that later calls can skip the lookup while there are none.
func (o *op) lock(stored []byte) (*heldLock, error) {
	if slots := o.state.Slots; o.locks.of != slots {
		o.locks = lockCount{of: slots}
		if err := o.eachLock(func([]byte, *heldLock) { o.locks.n++ }); err != nil {
			return nil, err
		}
		if err := o.findGenerations(); err != nil {
			return nil, err
		}
	}
	if o.locks.n == 0 {
		return nil, nil
	}
	rec, ok, err := o.lookup(LockRow.Key(stored))
	if err != nil || !ok {
		return nil, err
	}
	return decodeLock(stored, rec)
}

func decodeLock(k []byte, rec found) (*heldLock, error) {
	l, err := txn.DecodeLock(rec.value)
	if err != nil {
		return nil, corrupt("lock", k, err)
	}
	rec.value, rec.Expire = l.Row, l.Expire
	return &heldLock{l, rec}, nil
}

func (o *op) eachLock(visit func(rowKey []byte, l *heldLock)) error {
	lower, upper := LockRow.Bounds(o.state.Slots)
	return o.walk(lower, upper, false, func(k []byte, rec found) (bool, error) {
		l, err := decodeLock(k, rec)
		if err == nil {
			visit(k, l)
		}
		return true, err
	})
}

// transact applies one step of a transaction. Conflicts never wait: they are reported in
// out.Operated.Code. For a write, s.Seconds is the transaction's deadline.
func (o *op) transact(s *kv.TxnStep, out *kv.Outcome) error {
	out.Operated = new(kv.Operated)
	if s.Do.OnMonitor() {
		return o.monitorStep(s, out.Operated)
	}
	l, err := o.lock(s.Key)
	switch {
	case err != nil:
		return err
	case !s.Do.Writes():
		return o.roll(s, l)
	case o.nowSec > s.Seconds:
		out.Operated.Code = txn.Expired
	case l == nil:
		return o.lockAndWrite(s, out)
	case l.ID != s.ID:
		out.Operated.Code = txn.Blocked
	case s.Do == kv.TxnFirstWrite:
		out.Operated.Code = txn.AlreadyLocked
	default:
		_, err = o.writeProvisional(s, l.Deadline, l.provisional, l.Live(o.nowSec), out)
	}
	return err
}

// mark notes a step in the change feed, if its entry asks for that.
func (o *op) mark(s *kv.TxnStep, t feed.Txn) {
	if o.follow && s.Marked {
		o.changes.feed.Mark(s.Key, t)
	}
}

// lockAndWrite is a transaction's first write of a record. One that the record refuses takes no lock,
// but has told the client something about the record: it counts as a read.
func (o *op) lockAndWrite(s *kv.TxnStep, out *kv.Outcome) error {
	deleted, _, err := o.lookup(DeletedKey(s.Key))
	if err != nil {
		return err
	}
	rec, exists, err := o.lookup(s.Key)
	if err != nil {
		return err
	}
	version := txn.Absent(deleted.Index)
	if exists && !o.dropped(s.Key, &rec) {
		version = txn.Present(rec.Index)
	}
	if !txn.MayLock(s.Seen, version) {
		out.Operated.Code = txn.VersionMismatch
		return nil
	}
	deadline := min(s.Seconds, o.nowSec+txn.MaxTimeoutSec)
	switch locked, err := o.writeProvisional(s, deadline, rec, exists, out); {
	case err != nil:
		return err
	case out.Operated.Code == bins.OK:
		if o.locks.n++; locked {
			o.mark(s, feed.Txn{ID: s.ID, Step: feed.Locked, Deadline: deadline})
		}
	case rec.Index == o.version: // the rest of this entry may change it under the same version
		out.Seen = txn.Unverifiable
	default:
		out.Seen = version
	}
	return nil
}

// writeProvisional evaluates the step's write against rec and stores the result in the lock row,
// where an empty Row stands for a delete. A write that leaves the record as it is stores nothing.
func (o *op) writeProvisional(s *kv.TxnStep, deadline uint32, rec found, exists bool, out *kv.Outcome) (stored bool, _ error) {
	var deleted uint16
	if !exists {
		var err error
		if deleted, err = o.generationUnderLock(s.Key); err != nil {
			return false, err
		}
	}
	after, err := o.evaluate(&s.Write, rec, exists, deleted, out)
	if err != nil || after.Keep {
		return false, err
	}
	l := txn.Lock{ID: s.ID, Deadline: deadline, Expire: after.Expire}
	if !after.Remove {
		l.Row = after.Row.AppendTo(nil)
	}
	o.putRow(LockRow.Key(s.Key), o.run.keep(l.AppendTo), o.header(0))
	return true, nil
}

// roll releases the transaction's lock and, unless the step is a rollback, makes the provisional
// value the record. It is idempotent, because the client and the servers may all try to finish a
// transaction.
func (o *op) roll(s *kv.TxnStep, l *heldLock) error {
	if l == nil || l.ID != s.ID {
		return nil
	}
	o.deleteRow(LockRow.Key(s.Key))
	o.locks.n--
	if s.Do == kv.TxnRollBack {
		o.mark(s, feed.Txn{ID: l.ID, Step: feed.RolledBack, Deadline: l.Deadline})
		return nil
	}
	o.mark(s, feed.Txn{ID: l.ID, Step: feed.RolledForward, Deadline: l.Deadline})
	if l.Live(o.nowSec) {
		if err := o.changeUnread(&change{key: s.Key, value: bytes.Clone(l.Row), header: o.header(l.Expire)}); err != nil {
			return err
		}
		return o.forgetGeneration(s.Key)
	}
	generation, err := o.pendingGeneration(s.Key)
	if err != nil {
		return err
	}
	o.keepGeneration(s.Key, generation)
	if err := o.changeUnread(&change{key: s.Key, removes: true}); err != nil {
		return err
	}
	o.putRow(DeletedKey(s.Key), nil, o.header(0))
	return nil
}

// dropProvisional turns the provisional versions that a truncation covers into deletes. It cannot wait
// for the commit: by then the drop may be swept and forgotten.
func (o *op) dropProvisional() error {
	o.txns.effects = nil // the rows may change
	return o.eachLock(func(k []byte, l *heldLock) {
		if o.dropped(k[len(k)-engine.IndexedLen:], &l.provisional) {
			l.Row = nil
			o.putRow(bytes.Clone(k), o.run.keep(l.AppendTo), o.header(0))
		}
	})
}

// monitorStep applies a step to a transaction's monitor and returns its deadline in out.Expire. An
// unfinished monitor never expires. A finished one, unless the step removes it, is kept for
// txn.KeepDecisionSec so that late requests still find the decision.
func (o *op) monitorStep(s *kv.TxnStep, out *kv.Operated) error {
	k := MonitorRow.Key(s.Key)
	rec, exists, err := o.lookup(k)
	if err != nil {
		return err
	}
	var m txn.Monitor
	if exists {
		if m, err = txn.DecodeMonitor(rec.value); err != nil {
			return corrupt("monitor", s.Key, err)
		}
	}
	next, code := m.After(s, o.nowSec)
	out.Code, out.Expire = code, next.Deadline
	if m.State == txn.StateOpen && next.State == txn.StateCommitted {
		o.mark(s, feed.Txn{ID: m.ID, Step: feed.Committed, Deadline: m.Deadline, Records: uint32(len(m.Digests) / kv.DigestLen)})
	}
	switch {
	case next.State == m.State && len(next.Digests) == len(m.Digests):
	case next.State == txn.StateNone:
		o.deleteRow(k)
	case next.Finished():
		o.putRow(k, o.run.keep(next.AppendTo), o.header(o.nowSec+txn.KeepDecisionSec))
	default:
		o.putRow(k, o.run.keep(next.AppendTo), o.header(0))
	}
	return nil
}
