package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/engine"
)

// reporting is a leader of fourVoters that has heard from none of the others.
func reporting(t *testing.T) *solo {
	s := newSolo(t)
	s.follows(1, 2)
	s.members.known.Store(fourVoters())
	s.members.stale.Store(false)
	return s
}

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
		{name: "elected again", events: []event{func(p *Shard) { p.onLeader(1, 3) }}, state: serving},
		{name: "former leader", events: []event{deposed}, state: serving},
		{name: "damaged leader", events: []event{damaged}, state: serving, problem: engine.ErrCorruption.Error(), members: 5},
		{name: "damaged follower", events: []event{damaged, deposed}, state: failed, problem: engine.ErrCorruption.Error()},
		{name: "first failure counts", events: []event{stuck, broken}, state: failed, problem: "entry 7", stuckAt: 7},
		{name: "removed", events: []event{broken, (*Shard).onRemoved}, state: closing, problem: "removed"},
		{name: "closing", events: []event{deposed, func(p *Shard) { close(p.closing) }}, state: closing},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := reporting(t)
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
	s := reporting(t)
	s.o.CompareRate = unlimited{}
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
	s := reporting(t)
	s.NoteDamage(engine.ErrCorruption)
	require.False(t, s.Yields())

	s.members.known.Store(nil)
	require.True(t, s.Yields(), "a new leader does not know yet")
}
