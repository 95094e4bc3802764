package backup

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// This file ensures that a restore applies each transaction either completely or not at all. See
// docs/design/0049-transactions-on-records.md.

// Cut describes the transactions that were in progress while the shards of a table were copied for a backup. No
// transaction committed during the period in which the shards were copied.
type Cut struct {
	// Committed lists the transactions that a restore must roll forward. The restore discards the locks of all
	// other transactions.
	Committed []uint64 `json:",omitempty"`
	// Locks maps each transaction ID to the stored keys of the records that the transaction had locked.
	Locks map[uint64][][]byte `json:",omitempty"`
}

// The steps of taking a Cut, which the meta server requests from the replica servers.
const (
	StepFlush   = "flush"   // flush the memtables
	StepHold    = "hold"    // on the leader: delay commits, and return Held with Committed set
	StepPin     = "pin"     // take the checkpoint that will be uploaded later
	StepRelease = "release" // on the leader: confirm and end the hold, and return Held with Locks set
)

// Held is a shard leader's reply to StepHold or StepRelease. It describes the shard's transactions in
// progress.
type Held struct {
	Slots key.Slots
	Cut
}

// HasTransactions reports whether a backup of the table needs a Cut. This is the case if the table uses the
// bins model, or if any backed-up shard has ever run a transaction.
func (t *Table) HasTransactions() bool {
	return t.Model() == setting.ModelBins || slices.ContainsFunc(t.Shards, func(s Shard) bool { return s.Transacts })
}

// Model returns the table's model.
func (t *Table) Model() setting.Model {
	values, _ := setting.Parse(t.Envs) // on error, the valid settings are still returned
	return values.Model
}

// LookAhead is how far a restore must read the archive beyond its target time. A transaction that was in
// progress at the target time can add entries to the archive for this long afterwards.
const LookAhead = (txn.MaxTimeoutSec + 2) * time.Second

// Incomplete finds the partly applied transactions, which a restore must omit. It reads the archives of all
// shards up to the time HorizonMS of the given setting.Source. Changes after that time do not affect the result.
// The table must have a Cut, unless its first transaction started after the backup.
func (t *Table) Incomplete(ctx context.Context, at store.Store, from setting.Source) (txn.Incomplete, error) {
	return t.FindIncomplete(ctx, at, from, func(uint64) error { return nil })
}

// FindIncomplete is like Incomplete, but calls progress with the timestamp of each batch. If progress returns
// an error, the search stops with that error.
func (t *Table) FindIncomplete(ctx context.Context, at store.Store, from setting.Source, progress func(stampMS uint64) error) (txn.Incomplete, error) {
	all, err := seriesOf(ctx, at, t.Number)
	if err != nil {
		return txn.Incomplete{}, err
	}
	var m merge
	defer m.close()
	for i := range t.Shards {
		s := &t.Shards[i]
		line, err := s.reaching(all, from.HorizonMS)
		for j := 0; err == nil && j < len(line); j++ {
			if line[j].Transactions {
				err = m.add(line[j].Shard, line[j].batches(ctx, at, mergeWindow(len(all)), s.At.Version, from.HorizonMS))
			}
		}
		if err != nil {
			return txn.Incomplete{}, err
		}
	}
	cut := cmp.Or(t.Cut, new(Cut))
	tracker := txn.NewTracker(from.UntilMS, cut.Committed, cut.Locks)
	tracker.AwaitRepeats = from.AwaitRepeats
	if err := m.each(func(batch []byte) error { return cmp.Or(tracker.Take(batch), progress(feed.Stamp(batch))) }); err != nil {
		return txn.Incomplete{}, err
	}
	left := tracker.End(from.HorizonMS)
	left.HashKeys = t.Model() == setting.ModelRecords
	return left, nil
}

// Without wraps the visit callback in a filter, for use with Shard.Changes. The filter omits the changes made by
// the given incomplete transactions. It also omits all later changes to the same records, because those depend
// on the omitted changes.
func Without(left txn.Incomplete, visit func(version uint64, batch []byte) error) func(uint64, []byte) error {
	stopped := map[string]bool{}
	return func(version uint64, batch []byte) error {
		if len(left.IDs) == 0 {
			return visit(version, batch)
		}
		kept, err := feed.FilterBatch(batch, func(c *feed.Change) bool {
			if left.IDs[c.Txn.ID] {
				stopped[string(c.Key)] = true
			}
			return c.Kind == feed.Drop || c.Kind == feed.Wipe || !stopped[string(c.Key)]
		})
		if err != nil || kept == nil {
			return err
		}
		return visit(version, kept)
	}
}

// WithoutHashKeys is like Without, but for tables that use the records model: it omits all later changes to the
// whole hash key. A note in the change feed holds an encoded rule that changes many records at once (see
// feed.NoteOf). Given such a rule, keyOfRule must return a stored key to which the rule applies.
func WithoutHashKeys(left txn.Incomplete, keyOfRule func(rule []byte) []byte, visit func(version uint64, batch []byte) error) func(uint64, []byte) error {
	stopped := map[string]bool{}
	return func(version uint64, batch []byte) error {
		if rule, begins := feed.NoteOf(batch); rule != nil && !stopped[string(txn.MarkKeyOf(keyOfRule(rule)))] {
			var note feed.Writer
			note.Reset(feed.Stamp(batch))
			note.Note(rule, begins)
			if err := visit(version, note.Bytes()); err != nil {
				return err
			}
		}
		kept, err := feed.FilterMarked(batch, func(c *feed.Change) bool {
			if c.Kind == feed.Mark && c.Txn.Step == feed.RolledForward && left.IDs[c.Txn.ID] {
				stopped[string(c.Key)] = true
			}
			return c.Kind == feed.Wipe || !stopped[string(txn.MarkKeyOf(c.Key))]
		})
		if err != nil || kept == nil {
			return err
		}
		return visit(version, kept)
	}
}

var errStopped = errors.New("the iteration was stopped")

// batches is the iterator form of read. If read fails, the error is yielded as the last item.
func (s archived) batches(ctx context.Context, at store.Store, w window, after, untilMS uint64) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		err := s.read(ctx, at, w, after, untilMS, func(_ uint64, batch []byte) error {
			if !yield(batch, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}

// merge is a heap that merges the batches of several series in timestamp order. Within the same millisecond,
// a parent shard comes before the shards that were split from it. It keeps one prefetch window per series in
// memory.
type merge struct{ heads []*mergeHead }

type mergeHead struct {
	shard int32
	batch []byte
	next  func() ([]byte, error, bool)
	stop  func()
}

func (m *merge) Len() int      { return len(m.heads) }
func (m *merge) Swap(i, j int) { m.heads[i], m.heads[j] = m.heads[j], m.heads[i] }
func (m *merge) Push(h any)    { m.heads = append(m.heads, h.(*mergeHead)) }

func (m *merge) Less(i, j int) bool {
	a, b := feed.Stamp(m.heads[i].batch), feed.Stamp(m.heads[j].batch)
	return a < b || a == b && m.heads[i].shard < m.heads[j].shard
}

func (m *merge) Pop() any {
	h := m.heads[len(m.heads)-1]
	m.heads = m.heads[:len(m.heads)-1]
	return h
}

func (m *merge) add(shard int32, batches iter.Seq2[[]byte, error]) error {
	h := &mergeHead{shard: shard}
	h.next, h.stop = iter.Pull2(batches)
	return m.advance(h)
}

// advance fetches the next batch of a series and pushes the series onto the heap. If the series is exhausted
// or fails, advance stops its iterator instead.
func (m *merge) advance(h *mergeHead) error {
	batch, err, more := h.next()
	if err != nil || !more {
		h.stop()
		return err
	}
	h.batch = batch
	heap.Push(m, h)
	return nil
}

func (m *merge) each(visit func(batch []byte) error) error {
	for m.Len() > 0 {
		if err := visit(m.heads[0].batch); err != nil {
			return err
		}
		if err := m.advance(heap.Pop(m).(*mergeHead)); err != nil {
			return err
		}
	}
	return nil
}

func (m *merge) close() {
	for _, h := range m.heads {
		h.stop()
	}
}
