package shard

import "github.com/arionkv/arion/replica/command"

// Sweep proposes one step of a pass over the records. Only the leader can. done(nil) means that the
// entry was applied, but the step has no effect if another one advanced the pass first. Read the
// stored pass with apply.LoadPass to find out.
func (p *Shard) Sweep(s command.Sweep, done func(error)) {
	p.propose(command.KindSweep, s.AppendTo(nil), done)
}
