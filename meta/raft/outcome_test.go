package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion/fault"
)

// ErrNotLeader and Busy make callers send a command again, so no other error may become one of them.
func TestOnlyProposalsThatWereNotTakenMayBeRepeated(t *testing.T) {
	var g Group
	for _, err := range []error{dragonboat.ErrShardNotReady, dragonboat.ErrShardNotFound, dragonboat.ErrShardClosed, dragonboat.ErrClosed} {
		require.ErrorIs(t, g.refused(err), ErrNotLeader)
	}
	require.Equal(t, fault.Busy, fault.Of(g.refused(dragonboat.ErrSystemBusy)))
	require.Equal(t, dragonboat.ErrPayloadTooBig, g.refused(dragonboat.ErrPayloadTooBig))

	var timedOut dragonboat.RequestResult
	require.True(t, timedOut.Timeout())
	require.Equal(t, context.DeadlineExceeded, outcome(timedOut))
}

func TestBarrierRetriesOnlyWhatMayPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, began := new(Group), time.Now()
		require.Equal(t, fault.Unavailable, fault.Of(g.again(t.Context(), dragonboat.ErrShardClosed)))
		require.ErrorIs(t, g.again(t.Context(), context.DeadlineExceeded), context.DeadlineExceeded)
		require.Zero(t, time.Since(began))
		require.NoError(t, g.again(t.Context(), dragonboat.ErrSystemBusy))
		require.NoError(t, g.again(t.Context(), ErrNotLeader), "a dropped read: the next round looks who leads")
		require.Equal(t, 2*retryPause, time.Since(began), "it must not spin")

		ctx, cancel := context.WithTimeout(t.Context(), retryPause/2)
		defer cancel()
		require.ErrorIs(t, g.again(ctx, dragonboat.ErrSystemBusy), context.DeadlineExceeded)
	})
}

func TestLibraryNeverGetsATimeoutOfZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.Positive(t, remaining(context.Background()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.Equal(t, time.Minute, remaining(ctx))
		<-ctx.Done()
		require.GreaterOrEqual(t, remaining(ctx), config.Default().Raft.Tick)
	})
}

func TestReadOutlastsOtherChangesButNotTheLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, began := &Group{self: 1}, time.Now()
		g.leader.Store(&leadership{replica: 1, term: 1})
		time.AfterFunc(time.Second, g.changed.Fire)
		time.AfterFunc(2*time.Second, func() { g.onLeader(2, 2) })
		unanswered := &dragonboat.RequestState{CompletedC: make(chan dragonboat.RequestResult)}
		require.ErrorIs(t, g.await(t.Context(), unanswered, g.Changed()), errMoved)
		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

func TestStopWaitsForNoSuccessorUnlessThereIsOneToWaitFor(t *testing.T) {
	for leader, successor := range map[uint64]uint64{1: 0, 2: 3} {
		synctest.Test(t, func(t *testing.T) {
			g, began := &Group{self: 1}, time.Now()
			g.leader.Store(&leadership{replica: leader})
			g.Resign(t.Context(), successor)
			require.Zero(t, time.Since(began))
		})
	}
}

// A server that wins an election and then loses its quorum never begins its era.
func TestBarrierOfAnElectedServerEndsWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &Group{self: 1}
		g.leader.Store(&leadership{replica: 2, term: 1})
		g.onLeader(1, 2)
		leader, _ := g.Leader()
		require.Zero(t, leader, "requests must not be forwarded to the former leader")

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := g.Barrier(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}
