package shard

import (
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// Sweep proposes one step of a pass over the records. Only the leader can. done(nil) means that the
// entry was applied, but the step has no effect if another one advanced the pass first. Read the
// stored pass with apply.LoadPass to find out.
func (p *Shard) Sweep(s command.Sweep, done func(error)) {
	rewrites := slices.ContainsFunc(s.Changes, func(c command.Change) bool { return c.Expire != 0 })
	if !p.hasSpaceFor(!rewrites || p.Drops() != nil) {
		done(kv.ErrNoSpace)
		return
	}
	p.propose(command.KindSweep, s.AppendTo(nil), done)
}
