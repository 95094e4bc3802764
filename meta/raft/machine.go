package raft

import (
	"fmt"
	"io"

	"github.com/lni/dragonboat/v4/statemachine"

	"github.com/arionkv/arion/meta/catalog"
)

// maxSnapshot bounds what is read into memory from a snapshot: a thousand times what the catalog's limits add up to in
// practice, and far below what would hurt.
const maxSnapshot = 1 << 30

// machine is the state machine that the library drives. It holds nothing of its own and nothing on
// disk: after a restart, the catalog is rebuilt from the latest snapshot and the log behind it.
type machine struct{ g *Group }

func (g *Group) newMachine(uint64, uint64) statemachine.IStateMachine { return machine{g} }

// Update applies one command. A command that cannot be applied comes from a damaged log or a newer release; going on without
// it would let this catalog differ from the others', so this server leaves the group's work to them.
func (m machine) Update(e statemachine.Entry) (statemachine.Result, error) {
	next, r, err := m.apply(e)
	if err != nil {
		m.g.fail(fmt.Errorf("entry %d of the catalog's log cannot be applied: %w", e.Index, err))
		return statemachine.Result{}, nil
	}
	m.g.state.Store(next)
	m.g.changed.Fire()
	return statemachine.Result{Value: uint64(r.Code), Data: catalog.EncodeResult(r)}, nil
}

// apply computes the next state without publishing it. A panic in a command becomes an error, which
// stops this replica instead of the process.
func (m machine) apply(e statemachine.Entry) (next *catalog.State, r catalog.Result, err error) {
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
		return fmt.Errorf("the cluster is at release level %d, and this build knows only %d", s.Settings.ReleaseLevel, m.g.releaseLevel)
	}
	return nil
}

// fail ends the replica; an error to the library would end the process.
func (g *Group) fail(reason error) { g.host.Fail(ShardID, g.self, reason) }

// Lookup is not used: the state is immutable and read without asking the library.
func (m machine) Lookup(any) (any, error) { return m.g.State(), nil }

// SaveSnapshot writes the whole state.
func (m machine) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	_, err := w.Write(m.g.State().Snapshot())
	return err
}

// RecoverFromSnapshot replaces the state, at a restart or when this member has fallen behind the
// leader's log. An unusable snapshot stops the replica and leaves the old state in place.
func (m machine) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	b, err := io.ReadAll(io.LimitReader(r, maxSnapshot))
	var s *catalog.State
	if err == nil {
		s, err = catalog.Restore(b)
	}
	if err == nil {
		err = m.checkRelease(s)
	}
	if err != nil {
		m.g.fail(fmt.Errorf("snapshot of the catalog: %w", err))
		return statemachine.ErrSnapshotStopped
	}
	m.g.state.Store(s)
	m.g.changed.Fire()
	return nil
}

// Close has nothing to free.
func (m machine) Close() error { return nil }
