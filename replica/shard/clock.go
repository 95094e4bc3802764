package shard

import (
	"time"

	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A shard clock that is ahead (all clocks were wrong when the cluster started, or
// there were two and the leader's was) ends records early: those with a TTL are dead
// as soon as they are written. It must not simply go back, since some replicas have
// purged what others still hold. So each replica deletes what has expired first: all
// hold the same then, whatever their compactions did.

// ClockAhead is how far the shard clock is ahead of the node's.
func (p *Shard) ClockAhead() time.Duration {
	return time.Duration(int64(p.ClockMS())-int64(p.o.Clock.UnixMS(time.Now()))) * time.Millisecond
}

// SetClockBack sets the shard clock to the node's. What has expired by it is lost.
// Writes wait while each replica looks at all of its records.
func (p *Shard) SetClockBack(done func(error)) {
	p.propose(command.KindClockBack, nil, done)
}

// setsClockBack reports whether entry is a KindClockBack with a stamp earlier than the shard clock.
func (m *machine) setsClockBack(entry command.Entry) bool {
	return entry.Kind == command.KindClockBack && entry.StampMS < m.applier.State().ClockMS
}

// deleteExpired ends the run and deletes all records, transaction rows and index entries that have
// expired by the shard's clock. It takes several batches but does not advance the applied index, so
// after a crash the entry is applied again and finishes the work. level is the entry's release level.
func (m *machine) deleteExpired(h *Handle, level int32) error {
	if err := m.endRun(h); err != nil {
		return err
	}
	st := m.applier.State()
	withEntries := release.ClockBackEntries.In(level) && st.Indexes.OfFields()
	deleteRow := func(k, _ []byte, _ record.Header) error {
		m.batch.Delete(k)
		return nil
	}
	records, deleteRecord := headersIn(nil, engine.InternalPrefix), deleteRow
	if withEntries {
		// The entries of a record that a deferred rule has expired lack that expiry.
		records.ValuePrefix = 0
		deleteRecord = func(k, value []byte, head record.Header) error {
			apply.DeleteFieldEntries(m.batch, st.Indexes, k, value)
			return deleteRow(k, value, head)
		}
	}
	if err := m.eachExpired(h, records, deleteRecord); err != nil {
		return err
	}
	txnsAndBinIndexes := headersIn(engine.TxnPrefix, key.Successor(engine.IndexPrefix)) // these two follow each other
	if err := m.eachExpired(h, txnsAndBinIndexes, deleteRow); err != nil || !withEntries {
		return err
	}
	return m.deleteExpiredFieldEntries(h)
}

// deleteExpiredFieldEntries deletes the expired entries of field indexes whose records a compaction has dropped or a
// put has replaced. They would be live again under the earlier clock. An expired entry stays if a deferred rule keeps
// its record alive.
func (m *machine) deleteExpiredFieldEntries(h *Handle) error {
	entries := headersIn(engine.FieldIndexPrefix, key.Successor(engine.FieldIndexPrefix))
	return m.eachExpired(h, entries, func(entry, _ []byte, head record.Header) error {
		stored, found, err := h.stored.Get(fieldindex.RecordAt(entry[engine.FieldEntryHeadLen:]), nil)
		if err != nil {
			return err
		}
		if found {
			owner, _, err := record.Decode(stored)
			if err != nil || owner.Expire == head.Expire {
				return err
			}
		}
		m.batch.Delete(entry)
		return nil
	})
}

func headersIn(lower, upper []byte) engine.IterOptions {
	return engine.IterOptions{Lower: lower, Upper: upper, ValuePrefix: record.MaxHeaderLen, Bulk: true, Label: "clock"}
}

// eachExpired calls visit for each row that has expired by the shard's clock, and stores what visit adds to the batch.
func (m *machine) eachExpired(h *Handle, o engine.IterOptions, visit func(k, v []byte, h record.Header) error) error {
	store := func() error {
		defer m.endBatch()
		return m.store(h)
	}
	st := m.applier.State()
	err := scanRecords(h.stored, o, func(k, value []byte, head record.Header) error {
		st.Deferred.Resolve(k, &head, st.Wipes())
		if !head.ExpiredAt(st.ClockSec()) {
			return nil
		}
		if err := visit(k, value, head); err != nil || m.batch.Size() < pageBytes {
			return err
		}
		return store()
	})
	if err != nil || m.batch.Len() == 0 {
		return err
	}
	return store()
}
