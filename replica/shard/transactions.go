package shard

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// This file reads a shard's unfinished transactions for a backup, and completes them during a restore.

// CommittedTransactions returns the ids of the transactions that have committed in this shard and may still
// hold locks in any shard.
func (p *Shard) CommittedTransactions() (ids []uint64, err error) {
	err = p.eachTxnRow(apply.MonitorRow, func(_, value []byte, _ record.Header) error {
		m, err := txn.DecodeMonitor(value)
		if err == nil && m.State == txn.StateCommitted {
			ids = append(ids, m.ID)
		}
		return err
	})
	return ids, err
}

// Locks returns the locked records or hash keys of each transaction, in the key format used by transaction
// marks.
func (p *Shard) Locks() (map[uint64][][]byte, error) {
	locks := map[uint64][][]byte{}
	err := p.eachTxnRow(apply.LockRow, func(stored, value []byte, _ record.Header) error {
		l, err := txn.DecodeLock(value)
		switch {
		case err != nil:
		case l.Key == nil:
			locks[l.ID] = append(locks[l.ID], bytes.Clone(stored))
		case l.Key.Writes:
			locks[l.ID] = append(locks[l.ID], txn.MarkKey(l.Key.HashKey))
		}
		return err
	})
	return locks, err
}

func (p *Shard) eachTxnRow(kind apply.TxnRow, visit func(stored, value []byte, h record.Header) error) error {
	h, err := p.Acquire()
	if err != nil {
		return kv.ErrUnknown // the replica has just been closed
	}
	defer h.Release()
	err = scanTxnRows(h, kind, p.Slots(), visit)
	p.NoteDamage(err)
	return err
}

// scanTxnRows is like scanRecords, for lock rows or monitor rows. visit receives the stored key that the row
// refers to.
func scanTxnRows(e engine.Engine, kind apply.TxnRow, slots key.Slots, visit func(stored, value []byte, h record.Header) error) error {
	lower, upper := kind.Bounds(slots)
	return scanRecords(e, engine.IterOptions{Lower: lower, Upper: upper, Label: "transactions"}, func(k, value []byte, h record.Header) error {
		return visit(k[len(k)-engine.IndexedLen:], value, h)
	})
}

// finish applies the pending writes of the given committed transactions, and removes their locks. It also drops
// the indexes, because they lack entries for those writes. A record's write, the removal of its lock and the
// dropping of the indexes are in one batch, so finish can safely be repeated after a crash.
func (r *replayed) finish(ids []uint64) error {
	committed := map[uint64]bool{}
	for _, id := range ids {
		committed[id] = true
	}
	if r.state.Transacts {
		r.state.Deferred = r.state.Deferred.Mixed()
	}
	return scanTxnRows(r.engine, apply.LockRow, r.slots, func(stored, value []byte, h record.Header) error {
		l, err := txn.DecodeLock(value)
		if err != nil || !committed[l.ID] {
			return err
		}
		apply.ForgetIndexes(&r.batch, &r.state)
		if r.batch.Delete(apply.LockRow.Key(stored)); l.Key != nil {
			return r.finishKey(&l, h)
		}
		if h.Expire = l.Expire; len(l.Row) > 0 {
			r.batch.PutHeader(stored, h, l.Row)
		} else {
			r.batch.Delete(stored)
		}
		return r.endIfFull()
	})
}

// finishKey applies the effects stored in a lock on a hash key. h is the header of the lock's row.
func (r *replayed) finishKey(l *txn.Lock, h record.Header) error {
	effects, err := txn.DecodeEffects(l.Row)
	if err != nil {
		return err
	}
	for i := range effects {
		e := &effects[i]
		switch stored := key.AppendStored(nil, l.Key.HashKey, e.SortKey); e.Kind {
		case kv.KindPut:
			r.batch.PutHeader(stored, eval.HeaderAfter(e, h), e.Value)
			r.state.NoteKeyExpiry(&r.batch, e.Exact.KeyMS)
		case kv.KindRemove:
			r.batch.Delete(stored)
		case kv.KindExpire:
			h.Index = r.expire(e, l.Key.HashKey, h.WriteTimeMS) // later effects must not be covered by the new rule
		default:
			if s := e.Span(l.Key.HashKey); !s.Empty() {
				r.batch.DeleteRange(s.Lower, s.Upper)
			}
		}
	}
	return r.endIfFull()
}

// expire adds the deferred rule for an effect of kind kv.KindExpire, and returns the rule's version. The rule
// applies to the records from the backup, but not to archived changes. It is stored in the batch that removes
// the lock.
func (r *replayed) expire(e *txn.Effect, hashKey []byte, lockedMS uint64) (version uint64) {
	st := &r.state
	rule := apply.ExpiryRule(e, hashKey, st.ClockMS)
	rule.Version, rule.Mixed = st.Version()+1, true
	if release.StampedRules.In(r.level) {
		rule.StampMS = lockedMS
	}
	st.Deferred = st.Deferred.Release(rule.Span).With(rule)
	st.Deferred.Replace(nil, &r.batch)
	st.NoteKeyExpiry(&r.batch, rule.KeyMS)
	return rule.Version
}

// TakeReceipt implements Replayer.
func (r *replayed) TakeReceipt(version uint64, c *feed.Change) {
	if r.slots.Owns(c.Key) {
		r.batch.PutHeader(apply.ReceiptRow.Key(c.Key), record.Header{Expire: c.Expire, Index: version, WriteTimeMS: c.TimeMS}, c.Value)
	}
}

// MissReceipts implements Replayer.
func (r *replayed) MissReceipts(ms uint64) { r.missedMS = max(r.missedMS, ms) }
