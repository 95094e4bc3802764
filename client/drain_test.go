package client_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

type number = client.Deferred[int64]

func (s *sim) incr(ctx context.Context) *number { return s.tab.IncrAsync(ctx, b("h"), b("n"), 1) }

func TestDrainFinishesCallsCallbacksAndTheirCalls(t *testing.T) {
	for _, workers := range []int{0, 4} {
		simulate(t, func(t *testing.T, s *sim) {
			s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Delay: time.Millisecond})
			ctx := t.Context()
			again := func(int64) *number { return s.incr(ctx) }
			for range 100 {
				client.ThenAsync(s.incr(ctx), again).AddCallback(func(int64) (int64, error) {
					client.Succeed[int64](0).Chain(again).Chain(again)
					return 0, nil
				})
			}
			require.NoError(t, s.tab.Client().Drain(ctx))
			require.Equal(t, 400, s.Applied("INCR"))
			require.ErrorIs(t, errOf(s.incr(ctx).Result()), client.ErrClosed)
		}, client.WithCallbackWorkers(workers))
	}
}

func TestDrainWaitsThroughThePausesOfAnOperation(t *testing.T) {
	slowly := func(tx *client.Tx) error {
		time.Sleep(time.Second)
		tx.Incr(b("h"), b("n"), 1)
		return nil
	}
	for name, start := range map[string]func(context.Context, *sim){
		"blocking":     func(ctx context.Context, s *sim) { go func() { assert.NoError(t, s.tab.Transact(ctx, slowly)) }() },
		"asynchronous": func(ctx context.Context, s *sim) { s.tab.TransactAsync(ctx, slowly) },
		"own function": func(ctx context.Context, s *sim) {
			client.Async(ctx, func(ctx context.Context) (int, error) {
				must(s.tab.Exist(ctx, b("h"), nil))
				time.Sleep(time.Second)
				return 0, s.tab.Transact(ctx, slowly)
			})
		},
	} {
		simulate(t, func(t *testing.T, s *sim) {
			start(t.Context(), s)
			synctest.Wait()
			require.NoError(t, s.tab.Client().Drain(t.Context()))
			require.Equal(t, 1, s.Applied("TRANSACT"), name)
		})
	}
}

func TestDrainClosesAtItsDeadline(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Apply: true, Silence: true})
		d := s.incr(t.Context()).AddErrback(func(err error) (int64, error) {
			time.Sleep(time.Second)
			return 0, err
		})
		require.ErrorIs(t, s.tab.Client().Drain(within(t, time.Second)), context.DeadlineExceeded)
		require.NoError(t, s.tab.Client().Drain(t.Context()), "which waits for the errback")
		require.ErrorIs(t, errOf(d.Result()), client.ErrClosed)
		require.True(t, client.IsUnknownOutcome(errOf(d.Result())))
	})
}

func TestDrainEndsFeedsAndLetsAWorkerCommit(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		require.NoError(t, s.tab.CreateGroup(ctx, "g", client.StartNow))
		feed := must(s.tab.Changes(ctx, client.ChangesOptions{}))
		require.NoError(t, s.tab.Set(ctx, b("h"), b("first"), nil))
		for _, want := range []string{"first", "after first"} {
			tab, began := s.open(t), make(chan string)
			worker := client.Async(ctx, func(ctx context.Context) (int, error) {
				return 0, tab.Consume(ctx, client.ConsumeOptions{Group: "g"}, func(ctx context.Context, c client.Change) error {
					began <- string(c.SortKey)
					time.Sleep(100 * time.Millisecond)
					return tab.Set(ctx, b("h"), fmt.Appendf(nil, "after %s", c.SortKey), nil)
				})
			})
			require.Equal(t, want, <-began)
			require.NoError(t, tab.Client().Drain(ctx))
			require.ErrorIs(t, errOf(worker.Result()), client.ErrClosed)
		}
		require.NoError(t, s.tab.Client().Drain(ctx))
		require.ErrorIs(t, errOf(feed.Next()), client.ErrClosed)
	})
}

func TestCloseBesideLookups(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for range 100 {
			c := s.open(t).Client()
			var callers sync.WaitGroup
			var names atomic.Int64
			for range 8 {
				callers.Go(func() {
					for range 5 {
						assert.Error(t, errOf(c.Table(fmt.Sprint(names.Add(1))).Now(t.Context())))
					}
				})
			}
			require.NoError(t, c.Close())
			callers.Wait()
			require.ErrorIs(t, errOf(c.Table("late").Now(t.Context())), client.ErrClosed)
		}
	})
}
