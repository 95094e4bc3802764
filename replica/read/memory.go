package read

import (
	"errors"

	"github.com/arionkv/arion/replica/engine"
)

// Memory is a Source that fails with engine.ErrNotInMemory instead of waiting for the disk. The caller then
// runs the same query again, on a Disk.
type Memory struct {
	Engine engine.Engine
	// Repeatable says that the query's encoder and filter have no side effects. Otherwise, once they have
	// seen a record, the read does not fail where it meets the disk, but ends as kv.Incomplete. It then
	// has at least one record, unless it is a range with a Where. A reverse range then has no Rows.Next.
	Repeatable bool
	// RowCacheOnly confines Get to the engine's row cache. It fails with engine.ErrNotCached for other keys.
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

// SourceLike returns a Source for e that treats the disk as src does.
func SourceLike(src Source, e engine.Engine) Source {
	if m, ok := src.(*Memory); ok {
		return &Memory{Engine: e, Repeatable: m.Repeatable}
	}
	return &Disk{e}
}

// unrepeatable reports whether a read from src may fail for want of the disk, and must not show a
// record twice.
func unrepeatable(src Source) bool {
	if f, ok := src.(*frozen); ok {
		src = f.of
	}
	m, ok := src.(*Memory)
	return ok && !m.Repeatable
}

func metDisk(err error) bool { return errors.Is(err, engine.ErrNotInMemory) }

// coldLookups is how many gets in a row must be answered from memory until a shard is not cold any more.
const coldLookups = 64

// Cold reports whether a recent get has needed the disk, so that the next ones probably will too.
func (r *Reader) Cold() bool { return r.cold.Load() > 0 }

// noteLookup keeps Cold true to the outcome of a get from src. The row cache alone tells nothing about the disk.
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

// Disk is the Source of a read that a Memory has rejected.
type Disk struct{ engine.Engine }

// MultiGet implements Source. The engine would fetch the blocks of the keys one after the other. A get
// from memory that fails begins to fetch its block, so trying each key first lets the disk work on all
// of them at once.
func (d *Disk) MultiGet(keys [][]byte, p *engine.Page) error {
	d.prefetch(keys)
	return d.Engine.MultiGet(keys, p)
}

func (d *Disk) prefetch(keys [][]byte) {
	if m, ok := d.Engine.(engine.MemoryReader); ok && len(keys) > 1 {
		var value []byte
		for _, k := range keys {
			if value, _, _ = m.GetFromMemory(k, value[:0]); len(value) >= largeRecord { // MultiGet reports errors
				break // copying these twice would cost more than it saves
			}
		}
	}
}
