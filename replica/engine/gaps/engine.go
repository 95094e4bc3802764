// Package gaps lets iterators skip long runs of deleted and expired records.
//
// Such records stay in the engine until a compaction drops them, and every iteration over their keys has to
// read them. At the head of a queue, that is nearly all of an iterator's work. Each replica therefore keeps
// an index of gaps, which are key spans that contain no live record, and iterators seek past them. Entries of
// field indexes are treated like records, because an index can also be used as a queue.
//
// Gaps are found by background scans called surveys (survey.go). A survey is requested by an iterator that
// encounters a long run of dead entries (iter.go), by writes that delete or expire many records of one hash
// key (tally.go), and by writes that delete many index entries (sampler.go). Writes reach every replica, so a
// new leader already has the gaps. A put removes its key from any gap before the record is stored.
//
// The index is a bounded in-memory cache, and never affects results. See docs/design/0047-large-keys.md.
package gaps

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// Engine wraps a storage engine and maintains an index of its gaps, the key spans without live records. All
// writes must go through it.
type Engine struct {
	engine.Layer
	clockSec atomic.Uint32 // the last value passed to SetClock

	// writeMu is held for the duration of each write. It is acquired before mu.
	writeMu wait.Mutex
	tally   tally
	sampler sampler
	fence   *fence // the fence of the running survey, or nil

	// mu guards index. Changing index requires both mu and writeMu.
	mu    sync.RWMutex
	index index

	surveyor surveyor
}

// Over wraps e with an empty gap index, and takes ownership of e.
func Over(e engine.Engine) *Engine { return &Engine{Layer: engine.Layer{Engine: e}} }

// Apply implements engine.Engine.
func (e *Engine) Apply(b *engine.Batch) error {
	e.writeMu.Lock()
	defer e.writeMu.Unlock()
	ranges := e.before(b)
	if err := e.Engine.Apply(b); err != nil {
		return err
	}
	if ranges {
		e.addRanges(b)
	}
	e.tally.drain(record.StartMS(e.clockSec.Load()), e.ask)
	e.sampler.drain(e.ask)
	return nil
}

// before updates the gap index before the batch b is stored. It removes the keys that the batch writes from the
// gaps, and counts the batch's deletes. It returns true if the batch contains a range deletion of records.
func (e *Engine) before(b *engine.Batch) (ranges bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	b.Each(func(kind engine.Kind, key, value []byte) {
		switch {
		case kind == engine.KindPut && bytes.HasPrefix(key, engine.FieldIndexPrefix):
			e.index.cut(key)
			e.fence.put(key)
		case kind == engine.KindDelete && bytes.HasPrefix(key, engine.FieldIndexPrefix):
			e.sampler.deleted(key)
		case bytes.HasPrefix(key, engine.InternalPrefix):
		case kind == engine.KindDeleteRange:
			ranges = true
		case kind == engine.KindDelete:
			e.tally.deleted(key, 0)
		default:
			e.index.cut(key)
			e.fence.put(key)
			e.tally.put(key, value)
		}
	})
	return ranges
}

// rangeWeight is the number of dead entries assumed for a deleted range, whose actual number is unknown.
const rangeWeight = 1 << 16

// addRanges adds a gap for each range that b deleted, excluding the keys that b wrote afterwards. b must
// already be stored.
func (e *Engine) addRanges(b *engine.Batch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	records := kv.Span{Upper: engine.InternalPrefix}
	b.Each(func(kind engine.Kind, key, value []byte) {
		switch kind {
		case engine.KindDeleteRange:
			e.index.fill(records.And(kv.Span{Lower: key, Upper: value}), 0, rangeWeight, record.StartMS(e.clockSec.Load()))
		case engine.KindPut:
			e.index.cut(key)
		}
	})
}

// Ingest implements engine.Engine. It discards all gaps, because the files may contain any keys.
func (e *Engine) Ingest(paths []string) error {
	e.writeMu.Lock()
	defer e.writeMu.Unlock()
	e.mu.Lock()
	e.index.clear()
	e.mu.Unlock()
	e.fence.void()
	return e.Engine.Ingest(paths)
}

// SetClock implements engine.Engine.
func (e *Engine) SetClock(sec uint32) {
	e.clockSec.Store(sec)
	e.Engine.SetClock(sec)
}

// domainOf returns the part of an iterator's key range in which gaps are tracked.
func domainOf(o *engine.IterOptions) kv.Span {
	walk := kv.Span{Lower: o.Lower, Upper: o.Upper}
	if bytes.HasPrefix(o.Lower, engine.FieldIndexPrefix) {
		return walk.And(kv.Span{Upper: engine.IndexesEnd})
	}
	return walk.And(kv.Span{Upper: engine.InternalPrefix})
}

// NewIter implements engine.Engine.
func (e *Engine) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if domainOf(&o).Empty() {
		return e.Engine.NewIter(o)
	}
	it, skipped, err := e.open(o)
	if err != nil {
		return nil, err
	}
	return watch(e, it, &o, skipped), nil
}

// maxTries is the maximum number of attempts to open an iterator or snapshot. An attempt is repeated if a
// concurrent write has invalidated a gap (a key span known to have no live records).
const maxTries = 8

// open returns an iterator over the underlying engine, and the known gaps that the iterator skips.
func (e *Engine) open(o engine.IterOptions) (engine.Iter, []kv.Span, error) {
	for try := 0; try < maxTries && !e.index.empty(); try++ {
		e.mu.RLock()
		known, cuts := e.index.within(domainOf(&o), o.Reverse, o.GoneAtMS), e.index.cuts.Load()
		e.mu.RUnlock()
		if len(known) == 0 {
			break
		}
		skipping := o
		skipping.Skip = slices.Concat(known, o.Skip)
		it, err := e.Engine.NewIter(skipping)
		if err != nil || e.index.cuts.Load() == cuts {
			return it, known, err
		}
		it.Close()
	}
	it, err := e.Engine.NewIter(o)
	return it, nil, err
}

// Close implements engine.Engine.
func (e *Engine) Close() error {
	e.surveyor.stop()
	return e.Engine.Close()
}
