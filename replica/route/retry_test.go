package route

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/retry"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

func TestRetryPolicy(t *testing.T) {
	read, write := policyOf(load.Get), policyOf(load.Put)
	once := (&Call{Op: load.Put, Once: true, Busy: true}).policy()
	for err, want := range map[error][3]bool{
		kv.ErrNotLeader: {true, true, true}, kv.ErrForeign: {true, true, true}, kv.ErrUnknown: {true, true, true},
		kv.ErrTimeout: {true, false, true}, kv.ErrBusy: {false, false, true}, ErrNoTable: {}, kv.ErrNoSpace: {}, kv.ErrDenied: {},
	} {
		require.Equal(t, want, [3]bool{read.covers(err), write.covers(err), once.covers(err)}, err)
	}
}

func TestRetryEnds(t *testing.T) {
	for doubt, after := range map[error]time.Duration{kv.ErrNotLeader: RetryTimeout, kv.ErrTimeout: InDoubtTimeout} {
		synctest.Test(t, func(t *testing.T) {
			begin, c := time.Now(), &Call{Op: load.Put}
			for c.state.retry.Until = begin.Add(RetryTimeout); c.state.retry.wait(t.Context()); {
				c.noteDoubt(doubt)
			}
			require.WithinRange(t, time.Now(), begin.Add(after-maxPause), begin.Add(after))
		})
	}
	synctest.Test(t, func(t *testing.T) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		r := pacer{Until: time.Now().Add(RetryTimeout)}
		require.False(t, r.wait(ended), "the client has gone")
		r.stop = ended.Done()
		require.False(t, r.wait(t.Context()), "the server closes")
	})
}

func TestRetriesBeyondTheBudgetBackOff(t *testing.T) {
	attempts := func(failure error, deadline bool) (n int) {
		synctest.Test(t, func(t *testing.T) {
			c := &Call{state: callState{router: new(Router), ctx: t.Context(), table: &Description{ID: 1}}}
			for range retry.Burst {
				require.True(t, c.state.router.retryBudget(c.state.table).Take())
			}
			c.state.retry.Until = time.Now().Add(RetryTimeout)
			if deadline {
				c.state.deadline = c.state.retry.Until
			}
			for c.awaitRetry(failure) {
				n++
			}
		})
		return n
	}
	require.InDelta(t, 17, attempts(kv.ErrBusy, true), 3, "a deadline makes no caller less patient")
	require.InDelta(t, 17, attempts(kv.ErrBusy, false), 3, "a patient caller goes on")
	require.Greater(t, attempts(kv.ErrNotLeader, true), 190, "looking for a leader on this server costs nothing")
}

func TestRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, attempts := time.Now(), 0
		until, goOn := func() time.Time { return begin.Add(time.Second) }, func() bool { return false }
		third := func() bool { attempts++; return attempts == 3 }
		require.True(t, Repeat(until, goOn, third))
		require.False(t, Repeat(until, func() bool { return true }, third))
		require.Equal(t, 4, attempts, "a stopped caller makes one attempt")
		require.False(t, Repeat(until, goOn, third))
		require.WithinRange(t, time.Now(), until().Add(-2*maxPause), until())
	})
}
