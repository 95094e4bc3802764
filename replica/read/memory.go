package read

import "github.com/arionkv/arion/replica/engine"

// Memory is a Source that fails with engine.ErrNotInMemory instead of waiting for the disk. The caller then
// runs the read again, from the start and on a Disk. A Memory serves one read.
type Memory struct {
	Engine engine.Engine
	// Repeatable says that the read has no effects besides its result. Any other read is rejected only at
	// its first access, before it has delivered a record, and waits for the disk from then on.
	Repeatable bool

	begun bool
}

// mayReject reports whether the access that is about to be made may fail for want of memory.
func (m *Memory) mayReject() bool {
	first := !m.begun
	m.begun = true
	return first || m.Repeatable
}

// Get implements Source.
func (m *Memory) Get(key, dst []byte) (value []byte, found bool, err error) {
	if m.mayReject() {
		return engine.GetFromMemory(m.Engine, key, dst)
	}
	return m.Engine.Get(key, dst)
}

// MultiGet implements Source.
func (m *Memory) MultiGet(keys [][]byte, p *engine.Page) error {
	if m.mayReject() {
		return engine.MultiGetFromMemory(m.Engine, keys, p)
	}
	return m.Engine.MultiGet(keys, p)
}

// NewIter implements Source. An iterator that has met the disk cannot go on, so a read that is not
// repeatable only probes its first row and then gets an ordinary one.
func (m *Memory) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if m.Repeatable {
		o.MemoryOnly = true
	} else if m.mayReject() {
		if err := m.probe(o); err != nil {
			return nil, err
		}
	}
	return m.Engine.NewIter(o)
}

func (m *Memory) probe(o engine.IterOptions) error {
	o.MemoryOnly, o.ValuePrefix = true, 1
	it, err := m.Engine.NewIter(o)
	if err != nil {
		return err
	}
	defer it.Close()
	s := getScratch()
	defer putScratch(s)
	return it.Next(1, pageSlack, &s.page)
}

// Disk is the Source of a read that a Memory has rejected.
type Disk struct{ engine.Engine }

// MultiGet implements Source. The engine would fetch the blocks of the keys one after the other. On recent
// versions of Linux a get from memory that fails begins to fetch its block, so trying each key first lets
// the disk work on all of them at once.
func (d *Disk) MultiGet(keys [][]byte, p *engine.Page) error {
	if m, ok := d.Engine.(engine.MemoryReader); ok && len(keys) > 1 {
		var value []byte
		for _, k := range keys {
			if value, _, _ = m.GetFromMemory(k, value[:0]); len(value) >= largeRecord { // MultiGet reports errors
				break // copying these twice would cost more than it saves
			}
		}
	}
	return d.Engine.MultiGet(keys, p)
}
