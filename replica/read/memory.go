package read

import (
	"errors"

	"github.com/arionkv/arion/replica/engine"
)

// Memory is a Source that returns engine.ErrNotInMemory instead of waiting for the disk. The caller then
// repeats the query with a Disk.
type Memory struct {
	Engine engine.Engine
	// Repeatable is set if the query's encoder and filter have no side effects. Otherwise the read cannot be
	// repeated once the encoder or filter has seen a record, so a read that then needs the disk ends with
	// kv.Incomplete instead of failing. The incomplete result contains at least one record, unless the query is a
	// range with a Where. The incomplete result of a reverse range has no Rows.Next.
	Repeatable bool
	// RowCacheOnly restricts Get to the engine's row cache. For keys that are not cached, Get returns
	// engine.ErrNotCached.
	RowCacheOnly bool
}

// Get implements Source.
func (m *Memory) Get(key, dst []byte) (value []byte, found bool, err error) {
	if m.RowCacheOnly {
		return engine.GetCached(m.Engine, key, dst)
	}
	return engine.GetFromMemory(m.Engine, key, dst)
}

// MultiGet implements Source.
func (m *Memory) MultiGet(keys [][]byte, p *engine.Page) error {
	return engine.MultiGetFromMemory(m.Engine, keys, p)
}

// NewIter implements Source.
func (m *Memory) NewIter(o engine.IterOptions) (engine.Iter, error) {
	o.MemoryOnly = true
	return m.Engine.NewIter(o)
}

// NewSnapshot implements Source.
func (m *Memory) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	o.MemoryOnly = true
	return m.Engine.NewSnapshot(o)
}

// SourceLike returns a Source for e that is restricted to memory if and only if src is.
func SourceLike(src Source, e engine.Engine) Source {
	if m, ok := src.(*Memory); ok {
		return &Memory{Engine: e, Repeatable: m.Repeatable}
	}
	return &Disk{e}
}

// unrepeatable reports whether src is a Memory source whose Repeatable field is false. A read from such a source
// must not pass any record to the caller twice.
func unrepeatable(src Source) bool {
	if f, ok := src.(*frozen); ok {
		src = f.of
	}
	m, ok := src.(*Memory)
	return ok && !m.Repeatable
}

func metDisk(err error) bool { return errors.Is(err, engine.ErrNotInMemory) }

// coldLookups is the number of consecutive gets that must be served from memory before a shard no longer
// counts as cold.
const coldLookups = 64

// Cold reports whether a recent get needed the disk, which means that the next gets probably will too.
func (r *Reader) Cold() bool { return r.cold.Load() > 0 }

// noteLookup updates the state behind Cold with the result of a get from src. Lookups that were restricted to
// the row cache are ignored, because they do not show whether the disk is needed.
func (r *Reader) noteLookup(src Source, err error) {
	if err == nil && !r.Cold() {
		return
	}
	switch m, ok := src.(*Memory); {
	case !ok || m.RowCacheOnly:
	case err == nil:
		r.cold.Add(-1)
	case metDisk(err):
		r.cold.Store(coldLookups)
	}
}

// Disk is a Source that may wait for the disk. It is used to repeat a read that failed with a Memory.
type Disk struct{ engine.Engine }

// MultiGet implements Source. The engine would read the blocks for the keys one at a time. A failed get from
// memory starts an asynchronous read of its block, so trying each key from memory first lets the disk fetch
// all the blocks in parallel.
func (d *Disk) MultiGet(keys [][]byte, p *engine.Page) error {
	d.prefetch(keys)
	return d.Engine.MultiGet(keys, p)
}

func (d *Disk) prefetch(keys [][]byte) {
	if m, ok := d.Engine.(engine.MemoryReader); ok && len(keys) > 1 {
		var value []byte
		for _, k := range keys {
			value, _, _ = m.GetFromMemory(k, value[:0])
			if len(value) >= largeRecord { // MultiGet will report any error
				break // copying large values twice would cost more than it saves
			}
		}
	}
}
