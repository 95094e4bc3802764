package shard

import (
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
)

// BulkLoad is how far this replica is with the last bulk load.
func (p *Shard) BulkLoad() apply.BulkLoad { return *p.machine.bulkLoad.Load() }

// ProposeLoad puts a step of a bulk load into the log. Its records are copied before the call returns.
func (p *Shard) ProposeLoad(step command.Load, done func(error)) {
	p.propose(command.KindLoad, step.AppendTo(nil), done)
}

// Congested reports whether the engine holds writes back until compactions have caught up.
func (p *Shard) Congested() bool {
	h, err := p.Acquire()
	if err != nil {
		return false // the next write is told
	}
	defer h.Release()
	s := h.Stats()
	return s.WriteDelayed || s.WriteStopped
}

func (m *machine) publishBulkLoad(l apply.BulkLoad) {
	if old := m.bulkLoad.Load(); old == nil || *old != l {
		m.bulkLoad.Store(new(l))
	}
}
