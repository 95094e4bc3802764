// Package gaps keeps iterators from stepping over records that are gone.
//
// Deleted and expired records stay in the engine until a compaction drops them, and every walk over their
// keys reads them. At the head of a queue that is nearly all that a walk does. So each replica keeps an
// index of gaps: spans of keys in which no record is alive. Iterators seek across them. The entries of
// indexes on fields count as records here, since an index may serve as a queue too.
//
// A background survey finds a gap (survey.go). It is asked for by an iterator that has met a long run of
// dead entries (iter.go), and by writes that delete or expire many records of one hash key (tally.go), or delete
// many index entries (sampler.go). The writes reach every replica, so a new leader knows the gaps already.
// A put cuts its key out of a gap before it is stored.
//
// The index is a bounded cache in memory, and changes no result. See docs/design/0047-large-keys.md.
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

// Engine is an engine with an index of its gaps. All writes must go through it.
type Engine struct {
	engine.Layer
	clockSec atomic.Uint32 // the last of SetClock

	// writeMu is held for the whole of a write, and is taken before mu.
	writeMu wait.Mutex
	tally   tally
	sampler sampler
	fence   *fence // of the survey that is running, or nil

	// mu guards index, which is changed only with both locks held.
	mu    sync.RWMutex
	index index

	surveyor surveyor
}

// Over adds an empty index to e, and takes e over.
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

// before cuts the puts of a batch out of the gaps, and counts its deletes. It reports whether the batch
// deletes a range of records.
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

// rangeWeight is the weight of a deleted range, whose records nobody has counted.
const rangeWeight = 1 << 16

// addRanges makes gaps of the ranges that a stored batch has deleted, except for what it put there afterwards.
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

// Ingest implements engine.Engine. The files may have records anywhere, so all gaps are forgotten.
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

// domainOf returns the part of a walk's range in which gaps are kept.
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

// maxTries bounds the attempts to open an iterator or a snapshot between two cuts.
const maxTries = 8

// open returns an iterator of the engine below, and the known gaps that it skips.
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
