package raft

import (
	"fmt"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/meta/catalog"
)

// machine is the catalog as a raft.Memory. It holds nothing of its own: after a restart, the catalog is
// rebuilt from the latest snapshot and the log behind it.
type machine struct{ g *Group }

// Apply applies one command. A command that cannot be applied comes from a damaged log or a newer release; going on without
// it would let this catalog differ from the others', so this server leaves the group's work to them.
func (m machine) Apply(c *raft.Command) error {
	next, r, err := m.apply(c)
	if err != nil {
		return fmt.Errorf("entry %d of the catalog's log cannot be applied: %w", c.Index, err)
	}
	m.g.state.Store(next)
	m.g.changed.Fire()
	c.Result = r
	return nil
}

// apply computes the next state without publishing it. A panic in a command becomes an error, which
// stops this replica instead of the process.
func (m machine) apply(e *raft.Command) (next *catalog.State, r catalog.Result, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	c, err := catalog.Decode(e.Cmd)
	if err != nil {
		return nil, r, err
	}
	next, r = m.g.State().Apply(e.Index, c)
	return next, r, m.checkRelease(next)
}

// checkRelease stops a server that was taken back to an older build after its cluster's upgrade was finalized.
func (m machine) checkRelease(s *catalog.State) error {
	if s.Settings.ReleaseLevel > m.g.releaseLevel {
		return fmt.Errorf("the cluster is at release level %d, but this build supports only level %d",
			s.Settings.ReleaseLevel, m.g.releaseLevel)
	}
	return nil
}

// Snapshot returns the whole state.
func (m machine) Snapshot() []byte { return m.g.State().Snapshot() }

// Restore replaces the state, at a restart or when this member has fallen behind the
// leader's log. An unusable snapshot stops the replica and leaves the old state in place.
func (m machine) Restore(data []byte) error {
	s, err := catalog.Restore(data)
	if err == nil {
		err = m.checkRelease(s)
	}
	if err != nil {
		return fmt.Errorf("snapshot of the catalog: %w", err)
	}
	m.g.state.Store(s)
	m.g.changed.Fire()
	return nil
}
