package gaps

import (
	"slices"

	"github.com/arionkv/arion/replica/engine"
)

// A snapshot holds the gaps as they were when it was created. It cannot use later gaps, which may cover
// records that are still live in the snapshot.
type snapshot struct {
	engine.Snapshot
	e    *Engine
	gaps *index
}

// noGaps is a shared empty index. It must not be modified.
var noGaps index

// NewSnapshot implements engine.Engine.
func (e *Engine) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	for try := 0; ; try++ {
		cuts, gaps := e.index.cuts.Load(), &noGaps
		if try < maxTries && !e.index.empty() {
			gaps = e.frozenIndex()
		}
		s, err := e.Engine.NewSnapshot(o)
		if err != nil {
			return nil, err
		}
		if gaps.empty() || e.index.cuts.Load() == cuts {
			return &snapshot{s, e, gaps}, nil
		}
		s.Close()
	}
}

// frozenIndex returns a read-only copy of the index, which supports only within. Snapshots share the copy
// until the index changes.
func (e *Engine) frozenIndex() *index {
	if frozen := e.index.frozen.Load(); frozen != nil {
		return frozen
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.index.empty() {
		return &noGaps
	}
	frozen := &index{tree: e.index.tree.Clone(), age: e.index.age} // the clone shares its nodes with the original
	frozen.count.Store(e.index.count.Load())
	e.index.frozen.Store(frozen)
	return frozen
}

// NewIter implements engine.Snapshot.
func (s *snapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	domain := domainOf(&o)
	if domain.Empty() {
		return s.Snapshot.NewIter(o)
	}
	known := s.gaps.within(domain, o.Reverse, o.GoneAtMS)
	o.Skip = slices.Concat(known, o.Skip)
	it, err := s.Snapshot.NewIter(o)
	if err != nil {
		return nil, err
	}
	return watch(s.e, it, &o, known), nil
}
