package client_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/fakekv"
)

func TestWaitDoesNotWaitForBlockedCallbacks(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Delay: time.Millisecond})
		s.Script(fakekv.Match{RPC: "INCR"}, 50, fakekv.Action{Apply: true, Silence: true})
		ctx, began := within(t, time.Second), time.Now()
		var all []*number
		for range 100 {
			all = append(all, s.incr(ctx).AddBoth(func(int64, error) (int64, error) {
				<-t.Context().Done()
				return 0, nil
			}))
		}
		for range 100 {
			all = append(all, client.Async(ctx, func(ctx context.Context) (int64, error) {
				s.incr(ctx)
				<-t.Context().Done()
				return 0, nil
			}))
		}
		for _, d := range all {
			err := errOf(d.Wait(ctx))
			require.ErrorIs(t, err, client.ErrTimeout)
			require.True(t, client.IsUnknownOutcome(err))
		}
		require.Less(t, time.Since(began), 1100*time.Millisecond)
	})
}

func TestGracesDoNotAddUpAfterACancellation(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(40, `{"n":0}`)
		ctx, cancel := context.WithCancel(t.Context())
		linger := func() error {
			<-t.Context().Done()
			return errApplication
		}
		function := func(ctx context.Context) (struct{}, error) {
			must(s.tab.Exist(ctx, b("h"), nil))
			return struct{}{}, linger()
		}
		cart := func(i int) client.Query { return client.Query{Where: "n = 0", HashKey: b(fmt.Sprint(i))} }
		slowly := client.BulkOptions{Progress: func(client.BulkResult) error { return linger() }}
		forget := func(client.BulkResult) (struct{}, error) { return struct{}{}, nil }
		var all []*client.Deferred[struct{}]
		for i := range 20 {
			all = append(all, client.Async(ctx, function), client.AsyncOn(ctx, s.tab.Client(), function),
				s.tab.TransactAsync(ctx, func(*client.Tx) error { return linger() }),
				client.Then(s.tab.DeleteWhereAsync(ctx, cart(i), slowly), forget),
				client.Then(s.tab.UpdateWhereAsync(ctx, cart(20+i), client.Update{Set: "n = 1"}, slowly), forget))
		}
		time.Sleep(time.Second)
		cancel()
		began := time.Now()
		for _, d := range all {
			require.ErrorIs(t, errOf(d.Wait(ctx)), context.Canceled)
		}
		require.Equal(t, 50*time.Millisecond, time.Since(began))
	})
}

func TestPackageOSRecognisesTimeouts(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		written := s.incr(t.Context())
		must(written.Wait(t.Context()))
		require.False(t, os.IsTimeout(errOf(s.tab.Get(t.Context(), b("absent"), nil))))
		s.Script(fakekv.Match{}, 0, fakekv.Action{Silence: true})
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		for ctx, want := range map[context.Context]bool{within(t, time.Second): true, cancelled: false} {
			wrapped := func(int64) (int64, error) { return 0, fmt.Errorf("wrapped: %w", errOf(s.tab.Get(ctx, b("h"), nil))) }
			for _, err := range []error{
				errOf(s.tab.GetAsync(ctx, b("h"), nil).Wait(ctx)),
				errOf(s.tab.BatchGet(ctx, []client.Key{{HashKey: b("h")}})),
				errOf(client.Then(written, wrapped).Wait(ctx)),
				errOf(admin.New(s.tab.Client()).ListNodes(ctx)),
			} {
				require.Error(t, err)
				require.Equal(t, want, os.IsTimeout(err), "%v", err)
				require.NotImplements(t, (*net.Error)(nil), err, "errors.As must still reach the cause")
			}
		}
	})
}

func TestAWaiterThatLeavesAloneGetsItsOwnError(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Delay: time.Second})
		first := s.incr(within(t, 1100*time.Millisecond))
		d := client.GatherValues(client.ThenAsync(first, func(int64) *number { return s.incr(t.Context()) }))
		for range 3 {
			require.Equal(t, context.DeadlineExceeded, errOf(d.Wait(within(t, 600*time.Millisecond))))
		}
		require.Equal(t, []int64{2}, must(d.Wait(t.Context())))
	})
}

func TestOnlyWritesChangeTheErrorOfAChain(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		count := func(int64) *number { return s.tab.SortKeyCountAsync(ctx, b("h")) }
		get := func(int64) *client.Deferred[[]byte] { return s.tab.GetAsync(ctx, b("h"), b("absent")) }
		err := errOf(client.ThenAsync(s.incr(ctx), get).Wait(ctx))
		require.True(t, errors.Is(err, client.ErrNotFound) && !client.IsUnknownOutcome(err), "an answer: %v", err)

		s.refuse("GET", 0, code.Busy)
		require.True(t, client.IsRetryable(errOf(client.ThenAsync(count(0), get).Wait(ctx))))
		require.True(t, client.IsRetryable(errOf(client.GatherValues(get(0), get(0)).Wait(ctx))))
		err = errOf(client.ThenAsync(s.incr(ctx).Chain(count), get).Wait(ctx))
		require.True(t, errors.Is(err, client.ErrBusy) && client.IsUnknownOutcome(err), "%v", err)

		blocking := func(int64) (int64, error) { return 0, errOf(s.tab.Get(ctx, b("h"), nil)) }
		other := func() *number { return s.tab.IncrAsync(ctx, b("other"), nil, 1) }
		require.True(t, client.IsRetryable(errOf(count(0).AddCallback(blocking).Wait(ctx))))
		require.True(t, client.IsUnknownOutcome(errOf(other().AddCallback(blocking).Wait(ctx))))
		require.True(t, client.IsUnknownOutcome(errOf(client.Then(other(), blocking).Wait(ctx))))
		left := other()
		err = errOf(client.ThenAsync(client.GatherFirst(left, client.Succeed[int64](1)), get).Wait(ctx))
		require.True(t, client.IsUnknownOutcome(err))
		must(left.Wait(ctx))
		own, _ := client.NewDeferred[int64]()
		require.False(t, client.IsRetryable(errOf(own.AddTimeout(time.Second).Wait(ctx))), "its work may go on")

		later, _ := client.NewDeferred[int64]()
		err = errOf(client.GatherValues(get(0), client.ThenAsync(later, get)).AddTimeout(time.Minute).Wait(ctx))
		require.False(t, client.IsRetryable(err), "the work of the cancelled member may continue")

		s.refuse("INCR", 2, code.Busy)
		retry := func(err error) *number {
			if client.IsRetryable(err) {
				return s.incr(ctx)
			}
			return client.Fail[int64](err)
		}
		require.EqualValues(t, 3, must(s.incr(ctx).ChainErrback(retry).ChainErrback(retry).ChainErrback(retry).Wait(ctx)))
	}, client.WithRetry(client.RetryPolicy{MaxAttempts: 1}))
}

func TestIteratorsThatReadAheadStopWithTheirContext(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.OrderedSteps("ordered")
		o := s.tab.Client().Table("ordered").Ordered()
		for i := range 30 {
			s.Put("temp", b("h"), fmt.Appendf(nil, "%02d", i), nil)
			must(o.Put(t.Context(), fmt.Sprint(i), nil))
		}
		scanner := s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{PageSize: 5})
		stopsAtTheTenth(t, scanner.Rows)
		require.Equal(t, b("10"), must(scanner.Next(t.Context())).SortKey)
		stopsAtTheTenth(t, func(ctx context.Context) iter.Seq2[client.Match, error] {
			return s.tab.QueryAll(ctx, client.Query{HashKey: b("h")})
		})
		stopsAtTheTenth(t, func(ctx context.Context) iter.Seq2[client.OrderedRecord, error] { return o.Scan(ctx, "", "") })
	})
}

func stopsAtTheTenth[T any](t *testing.T, loop func(context.Context) iter.Seq2[T, error]) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var errs []error
	for _, err := range loop(ctx) {
		time.Sleep(time.Millisecond)
		errs = append(errs, err)
		if len(errs) == 10 {
			cancel()
		}
	}
	require.Len(t, errs, 11)
	require.ErrorIs(t, errs[10], context.Canceled)
}
