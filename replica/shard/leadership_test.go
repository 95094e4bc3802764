package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// The router forwards for a while on behalf of a replica that has led. That time counts from the loss
// of leadership, whatever elections follow.
func TestLedUntilStopsWhenLeadershipIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := closedSolo(t, identity{})
		s.onLeader(2, 2)
		require.Zero(t, s.LedUntil())

		s.onLeader(1, 3)
		time.Sleep(time.Minute)
		lost := time.Now()
		require.Equal(t, lost, s.LedUntil())

		s.onLeader(0, 4)
		time.Sleep(time.Minute)
		s.onLeader(3, 4)
		s.onRemoved()
		require.Equal(t, lost, s.LedUntil())
	})
}

// Clients of a new child come to the server that led the parent, also if it loses the election.
func TestFirstReplicaOfAChildCountsAsHavingLed(t *testing.T) {
	born := time.UnixMilli(soloStartMS)
	for replica, want := range map[uint64]time.Time{1: born, 2: {}} {
		p := &Shard{replicaID: replica, leadership: newLeadership(replica), born: born}
		require.Equal(t, want, p.LedUntil())
	}
}

// Raft's events may still be on their way when a replica ends. The term by which they are ignored
// must not get out: the metas believe the report with the highest term.
func TestEndedReplicaNeverLeadsAgain(t *testing.T) {
	for name, end := range map[string]func(*Shard){
		"removed": (*Shard).onRemoved,
		"failed":  func(p *Shard) { p.onFailed(errInjected) },
	} {
		t.Run(name, func(t *testing.T) {
			s := closedSolo(t, identity{})
			s.follows(1, 2)
			end(s.Shard)
			s.follows(1, 3)

			leader, term, leads := s.Leader()
			require.Zero(t, leader)
			require.Zero(t, term)
			require.False(t, leads)
		})
	}
}

// Background work learns of a new leader up to a round late. Whatever it asks of the former one is
// refused before raft sees it.
func TestFollowerProposesNothing(t *testing.T) {
	s := newSolo(t)
	s.follows(1, 2)
	s.follows(2, 3)
	for name, ask := range map[string]func(done func(error)){
		"clock":      s.PushClock,
		"clock back": s.SetClockBack,
		"compare":    s.Compare,
		"split":      func(done func(error)) { s.Split(firstSplit, done) },
		"sweep":      func(done func(error)) { s.Sweep(command.Sweep{}, done) },
		"cursor":     func(done func(error)) { s.NoteSent(1, nil, done) },
		"load":       func(done func(error)) { s.GiveUpLoad(1, done) },
		"member":     func(done func(error)) { done(s.ChangeMember(t.Context(), arion.MemberOp_REMOVE, 3, 0, 0)) },
		"transfer":   func(done func(error)) { done(s.TransferLeader(t.Context(), 3)) },
	} {
		var answer error
		ask(func(err error) { answer = err })
		require.ErrorIs(t, answer, kv.ErrNotLeader, name)
	}
}
