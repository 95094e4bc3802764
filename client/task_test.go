package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDrainStoresTheWritesThatFunctionsHaveLeftRunning(t *testing.T) {
	log := new(failureLog)
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: time.Millisecond})
		for i := range 100 {
			key := fmt.Append(nil, i)
			client.AsyncOn(t.Context(), s.tab.Client(), func(ctx context.Context) (int, error) {
				err := s.tab.Set(ctx, key, b("order"), nil)
				s.tab.SetAsync(ctx, key, b("audit"), nil)
				s.tab.TransactAsync(ctx, func(tx *client.Tx) error {
					order, err := tx.Get(ctx, key, b("order"))
					tx.Set(key, b("copy"), order)
					return err
				})
				return 0, err
			})
		}
		require.NoError(t, s.tab.Client().Drain(t.Context()))
		require.Equal(t, 300, s.Len("temp"))
	}, client.WithHooks(log))
	require.Empty(t, log.errs)
}

func TestAWriteThatOutlivesItsFunctionStillEnds(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Silence: true})
		for _, write := range []func(context.Context) *client.Deferred[struct{}]{
			func(ctx context.Context) *client.Deferred[struct{}] { return s.tab.DelAsync(ctx, b("h"), nil) },
			func(ctx context.Context) *client.Deferred[struct{}] { return s.tab.ExpireAsync(ctx, b("h"), nil, 0) },
		} {
			issue := func() *client.Deferred[struct{}] {
				return must(client.Async(within(t, time.Second), func(ctx context.Context) (*client.Deferred[struct{}], error) {
					return write(ctx), nil
				}).Wait(t.Context()))
			}
			began := time.Now()
			require.ErrorIs(t, errOf(issue().Wait(t.Context())), client.ErrTimeout)
			require.InDelta(t, time.Second, time.Since(began), float64(5*time.Millisecond))
			cancelled := issue()
			cancelled.Cancel()
			require.ErrorIs(t, errOf(cancelled.Wait(t.Context())), client.ErrCanceled)
		}
	})
}

func TestCancelledWritesAndStepsAreReported(t *testing.T) {
	key := b("h")
	for name, c := range map[string]struct {
		reports int
		start   func(context.Context, *sim)
	}{
		"a read":       {0, func(ctx context.Context, s *sim) { s.read(ctx, "temp") }},
		"a typed read": {0, func(ctx context.Context, s *sim) { typed.New(s.tab, typed.String()).GetAsync(ctx, "h", "") }},
		"two reads": {0, func(ctx context.Context, s *sim) {
			client.GatherValues(s.read(ctx, "temp"), s.read(ctx, "temp"))
		}},
		"a write":     {1, func(ctx context.Context, s *sim) { s.incr(ctx) }},
		"a batch":     {1, func(ctx context.Context, s *sim) { s.tab.BatchDelAsync(ctx, []client.Key{{HashKey: key}}) }},
		"an expiry":   {1, func(ctx context.Context, s *sim) { s.tab.ExpireAsync(ctx, key, nil, 0) }},
		"a gathering": {1, func(ctx context.Context, s *sim) { client.GatherValues(s.read(ctx, "temp"), s.incr(ctx)) }},
		"a step": {1, func(ctx context.Context, s *sim) {
			client.ThenAsync(s.read(ctx, "temp"), func(int64) *number { return s.incr(ctx) })
		}},
		"a callback": {1, func(ctx context.Context, s *sim) {
			s.read(ctx, "temp").AddCallback(func(n int64) (int64, error) { return n, nil })
		}},
		"a function": {1, func(ctx context.Context, s *sim) {
			client.Async(ctx, func(ctx context.Context) (int64, error) { return s.tab.SortKeyCount(ctx, key) })
		}},
	} {
		log := new(failureLog)
		simulate(t, func(t *testing.T, s *sim) {
			ended := must(client.Async(t.Context(), func(ctx context.Context) (context.Context, error) {
				return ctx, nil
			}).Wait(t.Context()))
			cancelled, cancel := context.WithCancel(t.Context())
			cancel()
			c.start(ended, s)
			c.start(cancelled, s)
			time.Sleep(time.Second)
			require.NoError(t, s.tab.Client().Drain(t.Context()))
			require.Zero(t, s.Len("temp"))
		}, client.WithHooks(log))
		assert.Len(t, log.errs, 2*c.reports, name)
	}
}

func TestAFailedConditionIsNoWrite(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, counters := t.Context(), typed.New(s.tab, typed.JSON[int]())
		loseThenBusy := func(int, bool) (int, error) {
			s.Put("temp", b("h"), b("n"), b("7"))
			s.refuse(frame.RPCArionGet, 1, code.Busy)
			return 1, nil
		}
		update := func(ctx context.Context) (int, error) { return counters.Update(ctx, "h", "n", loseThenBusy) }
		for _, err := range []error{
			errOf(update(ctx)),
			errOf(counters.UpdateAsync(ctx, "h", "n", loseThenBusy).Wait(ctx)),
			errOf(client.Async(ctx, update).Wait(ctx)),
		} {
			assert.True(t, client.IsRetryable(err), "%v", err)
		}
		late := func(int, bool) (int, error) { return 0, context.DeadlineExceeded }
		require.Equal(t, context.DeadlineExceeded, errOf(counters.UpdateAsync(ctx, "h", "n", late).Wait(ctx)))

		thenBusy := func(write func(context.Context) error) error {
			return errOf(client.Async(ctx, func(ctx context.Context) (int, error) {
				return 0, errors.Join(write(ctx), &client.Error{Kind: client.ErrBusy})
			}).Wait(ctx))
		}
		absent, put := client.IsAbsent(b("n")), client.PutMutation(b("other"), nil, 0)
		assert.True(t, client.IsRetryable(thenBusy(func(ctx context.Context) error {
			return errOf(s.tab.CheckAndSet(ctx, b("h"), absent, client.Put{}))
		})))
		assert.True(t, client.IsUnknownOutcome(thenBusy(func(ctx context.Context) error {
			return errOf(s.tab.Txn(b("h")).If(absent).Then(put).Else(put).Commit(ctx))
		})))
	}, noRetries)
}

func TestBlockPacesUpdatesWithoutStoppingIdleFunctions(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 100 * time.Millisecond})
		ctx, counters := t.Context(), typed.New(s.tab, typed.JSON[int]())
		updated := make(chan struct{})
		var all []*client.Deferred[int]
		for range 20 {
			all = append(all, client.AsyncOn(ctx, s.tab.Client(), func(context.Context) (int, error) {
				<-updated
				return 0, nil
			}))
		}
		for i := range 600 {
			all = append(all, counters.UpdateAsync(ctx, fmt.Sprint(i), "", func(int, bool) (int, error) { return 1, nil }))
		}
		close(updated)
		require.NoError(t, errOf(client.GatherValues(all...).Wait(ctx)))
		require.Equal(t, 600, s.Len("temp"))
	}, client.WithMaxInFlight(8, 1<<20, client.Block))
}

func TestAsyncOnDoesNotPaceFunctionsThatWaitForSomethingElse(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, start := within(t, 5*time.Second), time.Now()
		var all []*number
		for range 3000 {
			all = append(all, client.AsyncOn(ctx, s.tab.Client(), func(ctx context.Context) (int64, error) {
				time.Sleep(150 * time.Millisecond)
				return s.tab.SortKeyCount(ctx, b("h"))
			}))
		}
		require.Zero(t, time.Since(start), "in virtual time")
		require.NoError(t, errOf(client.GatherValues(all...).Wait(ctx)))
	}, client.WithMaxInFlight(32, 64<<20, client.Block))
}

func TestAsyncOnPacesFunctionsWhileCallsWaitForTheLimit(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Millisecond} {
		simulate(t, func(t *testing.T, s *sim) {
			s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 200 * time.Millisecond})
			var running atomic.Int64
			var all []*number
			for range 500 { // without pacing, the last calls would time out
				running.Add(1)
				all = append(all, client.AsyncOn(t.Context(), s.tab.Client(), func(ctx context.Context) (int64, error) {
					defer running.Add(-1)
					time.Sleep(pause)
					return s.tab.SortKeyCount(ctx, b("h"))
				}))
				time.Sleep(pause)
				require.Less(t, running.Load(), int64(40))
			}
			require.NoError(t, errOf(client.GatherValues(all...).Wait(t.Context())))
		}, client.WithMaxInFlight(8, 1<<20, client.Block))
	}
}

func TestFirstCallsOfFunctionsThatStartedTogetherDoNotTimeOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 200 * time.Millisecond})
		var all []*number
		for range 500 { // the calls take 25 seconds in total, far longer than their timeout
			all = append(all, client.AsyncOn(t.Context(), s.tab.Client(), func(ctx context.Context) (int64, error) {
				time.Sleep(5 * time.Millisecond)
				first, err := s.tab.SortKeyCount(ctx, b("h"))
				if err != nil {
					return first, err
				}
				return s.tab.SortKeyCount(ctx, b("h"))
			}))
		}
		require.NoError(t, errOf(client.GatherValues(all...).Wait(t.Context())))
	}, client.WithMaxInFlight(8, 1<<20, client.Block))
}

// The runtime keeps a stopped timer, with all that it refers to, for as long as there are many other timers.
func TestDrainReportsAFunctionThatHasJustFailed(t *testing.T) {
	log := new(failureLog)
	simulate(t, func(t *testing.T, s *sim) {
		client.AsyncOn(t.Context(), s.tab.Client(), func(context.Context) (int, error) {
			for range 100 {
				within(t, 50*time.Millisecond)
				within(t, time.Hour)
			}
			return 0, client.ErrBusy
		}).AddTimeout(time.Minute)
		time.Sleep(time.Millisecond)
		require.NoError(t, s.tab.Client().Drain(t.Context()))
		require.Len(t, log.errs, 1)
	}, client.WithHooks(log))
}
