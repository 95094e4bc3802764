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

// This file keeps the transactions of a restored table whole; see
// docs/design/0049-transactions-on-records.md.

// Cut describes the transactions that were under way when the shards of a table were copied. No
// transaction committed between the first and the last of those copies.
type Cut struct {
	// Committed are the transactions whose locks a restore rolls forward. It drops all other locks.
	Committed []uint64 `json:",omitempty"`
	// Locks has the stored keys of the records that were locked, by transaction.
	Locks map[uint64][][]byte `json:",omitempty"`
}

// The steps of a cut, as the meta server asks replica servers for them.
const (
	StepFlush   = "flush"   // write the memtables out
	StepHold    = "hold"    // of a leader: delay commits; answers Held with Committed
	StepPin     = "pin"     // take the checkpoint that is uploaded later
	StepRelease = "release" // of a leader: confirm and end the hold; answers Held with Locks
)

// Held is a leader's answer about the transactions of its shard.
type Held struct {
	Slots key.Slots
	Cut
}

// HasTransactions reports whether the table needs a Cut: its model is bins, or a saved shard has had a transaction.
func (t *Table) HasTransactions() bool {
	return t.Model() == setting.ModelBins || slices.ContainsFunc(t.Shards, func(s Shard) bool { return s.Transacts })
}

// Model returns the table's model.
func (t *Table) Model() setting.Model {
	values, _ := setting.Parse(t.Envs) // it keeps what it can read
	return values.Model
}

// LookAhead is how far beyond the moment of a restore the archive can say anything about the
// transactions that were under way then.
const LookAhead = (txn.MaxTimeoutSec + 2) * time.Second

// Incomplete finds the transactions that a restore has to leave out. It reads the archive
// of all shards up to from.HorizonMS, and depends on nothing beyond that. The
// table must have a Cut, unless its transactions began after the backup.
func (t *Table) Incomplete(ctx context.Context, at store.Store, from setting.Source) (txn.Incomplete, error) {
	return t.FindIncomplete(ctx, at, from, func(uint64) error { return nil })
}

// FindIncomplete is Incomplete with a function that is told the time of each batch. Its error ends the search.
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

// Without returns a visitor for Shard.Changes that passes the batches on to visit. It leaves out the
// changes of the transactions in left, and all later ones of the same records, which build on them.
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

// WithoutHashKeys is Without for a table of model records, where later changes of the whole hash key are left out.
// keyOfRule returns a stored key that the rule in a note of the feed concerns.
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

// batches is read as an iterator. An error is its last item.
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

// merge orders the batches of several series by time, and within a millisecond parents before the
// shards that were split off them. It holds one window of each series.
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

// advance puts a series into the heap with its next batch, or ends it.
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
