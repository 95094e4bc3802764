package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/fakekv"
)

var noRetries = client.WithRetry(client.RetryPolicy{MaxAttempts: 1})

func (s *sim) read(ctx context.Context, table string) *number {
	return s.tab.Client().Table(table).SortKeyCountAsync(ctx, b("h"))
}

// This runs in real time, so that the error meets steps that are just starting on other workers.
func TestAThrottledPageOfReadsStaysRetryable(t *testing.T) {
	cluster, tab := setup(t, noRetries, client.WithTimeouts(client.Timeouts{Read: time.Minute}))
	ctx := t.Context()
	count := func(int64) *number { return tab.SortKeyCountAsync(ctx, b("h")) }
	for range 10 {
		cluster.Script(fakekv.Match{RPC: "SORTKEY_COUNT"}, 10, fakekv.Action{Error: code.Busy.String()})
		cluster.Script(fakekv.Match{RPC: "SORTKEY_COUNT"}, 40, fakekv.Action{})
		var page []*number
		for range 50 {
			page = append(page, count(0).Chain(count), client.ThenAsync(count(0), count))
		}
		err := errOf(client.GatherValues(page...).Wait(ctx))
		require.True(t, client.IsRetryable(err), "%v", err)
		must(client.Gather(page...).Wait(ctx))
	}
}

func TestMembersLeftRunningCountUntilTheyHaveOnlyRead(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		ctx := t.Context()
		read := func(table string) func(int64) *number { return func(int64) *number { return s.read(ctx, table) } }
		errorAfter := func(step func(int64) *number) error {
			first := client.GatherFirst(s.read(ctx, "ok1"), s.read(ctx, "ok2").Chain(step))
			return errOf(client.ThenAsync(first, read("busy3")).Wait(ctx))
		}
		require.True(t, client.IsRetryable(errorAfter(read("ok1"))))
		require.True(t, client.IsUnknownOutcome(errorAfter(read("ok3"))), "the member is still running")
		require.True(t, client.IsUnknownOutcome(errorAfter(func(int64) *number { return s.incr(ctx) })))
	}, noRetries)
}

func TestWhenGatherValuesFails(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		const ms = time.Millisecond
		ctx := t.Context()
		read := func(int64) *number { return s.read(ctx, "ok3") }
		write := func(int64) *number { return s.incr(ctx) }
		refusedWrite := func(int64) *number { return s.tab.Client().Table("busy3").IncrAsync(ctx, b("h"), nil, 1) }
		endless := func(ctx context.Context) *number {
			return client.Async(ctx, func(ctx context.Context) (int64, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			})
		}
		beside := func(others ...*number) *number {
			return lengthOf(client.GatherValues(append(others, s.read(ctx, "busy1"))...))
		}
		check := func(d *number, after time.Duration, retryable bool) {
			t.Helper()
			began := time.Now()
			var seen error
			d.AddErrback(func(err error) (int64, error) {
				seen = err
				assert.Equal(t, retryable, client.IsRetryable(err), "in an errback: %v", err)
				return 0, err
			})
			err := errOf(d.Wait(ctx))
			require.ErrorIs(t, err, client.ErrBusy)
			require.Equal(t, after, time.Since(began))
			time.Sleep(2 * time.Second)
			require.Same(t, seen, err)
			require.Same(t, seen, errOf(d.Result()))
			require.Equal(t, retryable, client.IsRetryable(err))
			require.Equal(t, !retryable, client.IsUnknownOutcome(err))
		}
		check(beside(read(0)), 3*ms, true)
		check(beside(read(0).Chain(read)), 6*ms, true)
		check(beside(beside(read(0).Chain(read))), 6*ms, true)
		check(beside(read(0).Chain(refusedWrite)), 6*ms, true)
		check(beside(beside(read(0).Chain(write))), 3*ms, false)
		check(beside(endless(within(t, time.Second))), time.Second, true)
		check(beside(read(0).Chain(write)).AddTimeout(2*ms), 2*ms, true)
		check(beside(endless(ctx)).AddTimeout(2*ms), 2*ms, true)
		check(beside(write(0), endless(ctx)).AddTimeout(2*ms), 2*ms, false)

		lateWriter := client.Async(ctx, func(own context.Context) (int64, error) {
			time.Sleep(time.Second)
			return s.incr(context.WithoutCancel(own)).Wait(ctx)
		})
		check(beside(lateWriter).AddTimeout(2*ms), 52*ms, false)

		answered := client.GatherValues(client.Fail[int64](client.ErrNotFound), endless(ctx))
		require.Equal(t, client.ErrNotFound, errOf(answered.Result()))
		require.Equal(t, context.DeadlineExceeded, errOf(beside(endless(ctx)).Wait(within(t, time.Second))))
	}, noRetries)
}

// The client cannot count the writes behind such a Deferred, and has only its error.
func TestGatherValuesHeedsTheErrorOfAnApplicationsDeferred(t *testing.T) {
	busy := &client.Error{Op: "get", Kind: client.ErrBusy}
	own, fire := client.NewDeferred[int64]()
	page := client.GatherValues(client.Fail[int64](busy), own)
	fire(0, &client.Error{Op: "set", Kind: client.ErrTimeout, Unknown: true})
	require.ErrorIs(t, errOf(page.Result()), client.ErrBusy)
	require.True(t, client.IsUnknownOutcome(errOf(page.Result())))

	own, _ = client.NewDeferred[int64]()
	page = client.GatherValues(client.Fail[int64](busy), own)
	page.Cancel()
	require.ErrorIs(t, errOf(page.Result()), client.ErrBusy)
	require.False(t, client.IsRetryable(errOf(page.Result())), "its work may continue")
}
