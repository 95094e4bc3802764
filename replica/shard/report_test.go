package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
)

// reporting is a leader of fourVoters, on a raft host that has heard from none of the others.
func reporting(t *testing.T, host *raft.Host) *solo {
	s := newSolo(t)
	s.o.Raft = host
	s.follows(1, 2)
	s.members.known.Store(fourVoters())
	return s
}

func idleRaft(t *testing.T) *raft.Host { return newCluster(t, mem.Opener{}, 1).nodes[0].host }

// The metas replace what is FAILED, and plan changes from the members that a report lists. So only
// a leader that is up to date may list any.
func TestWhatAReplicaReports(t *testing.T) {
	const serving, failed, closing = arion.ReplicaState_SERVING, arion.ReplicaState_FAILED, arion.ReplicaState_CLOSING
	type event = func(*Shard)
	var (
		deposed event = func(p *Shard) { p.onLeader(2, 3) }
		damaged event = func(p *Shard) { p.NoteDamage(engine.ErrCorruption) }
		broken  event = func(p *Shard) { p.onFailed(errInjected) }
		stuck   event = func(p *Shard) { p.onFailed(&StuckError{Index: 7}) }
	)
	host := idleRaft(t)
	for _, tc := range []struct {
		name    string
		events  []event
		state   arion.ReplicaState
		problem string
		members int
		stuckAt int64
	}{
		{name: "leader", state: serving, members: 5},
		{name: "membership has changed", events: []event{(*Shard).onMembers}, state: serving},
		{name: "former leader", events: []event{deposed}, state: serving},
		{name: "damaged leader", events: []event{damaged}, state: serving, problem: engine.ErrCorruption.Error(), members: 5},
		{name: "damaged follower", events: []event{damaged, deposed}, state: failed, problem: engine.ErrCorruption.Error()},
		{name: "first failure counts", events: []event{stuck, broken}, state: failed, problem: "entry 7", stuckAt: 7},
		{name: "removed", events: []event{broken, (*Shard).onRemoved}, state: closing, problem: "removed"},
		{name: "closing", events: []event{deposed, func(p *Shard) { close(p.closing) }}, state: closing},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := reporting(t, host)
			for _, happen := range tc.events {
				happen(s.Shard)
			}
			r := s.Report()
			require.Equal(t, tc.state, r.State)
			require.Contains(t, r.Error, tc.problem)
			require.Equal(t, tc.problem == "", r.Error == "")
			require.Len(t, r.Members, tc.members)
			require.Equal(t, tc.stuckAt, r.StuckIndex)
		})
	}
}

// A voter that was away may come back with any directory. The comparison waits until it has had
// time to catch up, and a learner's silence is no reason for one.
func TestSilentVoterIsComparedAfterItsReturn(t *testing.T) {
	s := reporting(t, idleRaft(t))
	s.o.CompareRate = NewLimiter(0)
	last := time.UnixMilli(soloStartMS)
	s.machine.compared.Store(&comparison{index: 1, at: last})
	all := fourVoters().members
	withLearner := &membership{members: []*arion.ReplicaMember{all[0], all[4]}}

	away := last.Add(time.Hour)
	require.False(t, s.CompareDue(away))
	s.members.known.Store(withLearner) // no voter is silent any more
	require.False(t, s.CompareDue(away.Add(compareSoon-1)))
	require.True(t, s.CompareDue(away.Add(compareSoon)))

	s.onLeader(2, 3)
	require.False(t, s.CompareDue(away.Add(compareEvery)), "that is for the new leader")
}

// Requests for a damaged replica are sent elsewhere only if there is somewhere to go. Handing over
// to a dead member would stop the writes for nothing.
func TestSilentMembersAreNoSuccessors(t *testing.T) {
	s := reporting(t, idleRaft(t))
	s.NoteDamage(engine.ErrCorruption)
	require.Zero(t, s.successor())
	require.False(t, s.Yields())

	s.members.known.Store(nil)
	require.True(t, s.Yields(), "a new leader does not know yet")
}
