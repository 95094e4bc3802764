package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/raft"
)

// ErrNotLeader and Busy make callers send a command again, so no other error may become one of them.
func TestOnlyProposalsThatWereNotTakenMayBeRepeated(t *testing.T) {
	require.ErrorIs(t, proposeError(raft.ErrNotLeader), ErrNotLeader)
	require.ErrorIs(t, proposeError(raft.ErrStopped), ErrNotLeader)
	require.Equal(t, fault.Busy, fault.Of(proposeError(raft.ErrBusy)))
	for _, err := range []error{raft.ErrTooLarge, raft.ErrUnknown} {
		require.ErrorIs(t, proposeError(err), err)
		require.NotErrorIs(t, proposeError(err), ErrNotLeader)
		require.NotEqual(t, fault.Busy, fault.Of(proposeError(err)))
	}
}

func TestBarrierRetriesOnlyWhatMayPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, began := new(Group), time.Now()
		require.Equal(t, fault.Unavailable, fault.Of(g.again(t.Context(), raft.ErrStopped)))
		require.Zero(t, time.Since(began))
		require.NoError(t, g.again(t.Context(), raft.ErrBusy))
		require.NoError(t, g.again(t.Context(), raft.ErrNotLeader), "a dropped read: the next round looks who leads")
		require.Equal(t, 2*retryPause, time.Since(began), "it must not spin")

		ctx, cancel := context.WithTimeout(t.Context(), retryPause/2)
		defer cancel()
		require.ErrorIs(t, g.again(ctx, raft.ErrBusy), context.DeadlineExceeded)
	})
}

func TestEveryRequestHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		minute, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for ctx, want := range map[context.Context]time.Duration{t.Context(): requestTimeout, minute: time.Minute} {
			ctx, cancel := bounded(ctx)
			deadline, _ := ctx.Deadline()
			cancel()
			require.Equal(t, want, time.Until(deadline))
		}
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
