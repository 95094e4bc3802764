package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

func TestLongChainsKeepTheStackSmall(t *testing.T) {
	const links = 20_000
	plusOne := func(n int64) (int64, error) { return n + 1, nil }
	later := func(n int64) *number { return client.Succeed(n + 1) }
	for name, link := range map[string]func(*number) *number{
		"Chain":     func(d *number) *number { return d.Chain(later) },
		"Then":      func(d *number) *number { return client.Then(d, plusOne) },
		"ThenAsync": func(d *number) *number { return client.ThenAsync(d, later) },
		"gathered":  func(d *number) *number { return client.GatherFirst(d).AddCallback(plusOne) },
		"nested": func(d *number) *number {
			return later(0).Chain(func(int64) *number { return d }).AddCallback(plusOne)
		},
	} {
		for _, cancelled := range []bool{false, true} {
			deepest := 0
			var fire func(int64, error)
			var d *number
			d, fire = client.NewDeferredWithCancel[int64](func() { fire(0, nil) })
			for range links {
				d = link(d)
			}
			d.AddCallback(func(n int64) (int64, error) {
				deepest = runtime.Callers(0, make([]uintptr, 100))
				return n, nil
			})
			if cancelled {
				d.Cancel()
			} else {
				fire(0, nil)
			}
			require.EqualValues(t, links, must(d.Result()), name)
			require.Less(t, deepest, 30, name)
		}
	}
}

func TestATimeoutCoversTheStepsBeforeIt(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: time.Second})
		ctx, limit := t.Context(), 1500*time.Millisecond
		count := func(int64) *number { return s.tab.SortKeyCountAsync(ctx, b("h")) }
		require.NoError(t, errOf(count(0).AddTimeout(limit).Chain(count).Wait(ctx)))

		err := errOf(count(0).Chain(count).AddTimeout(limit).Wait(ctx))
		require.ErrorIs(t, err, client.ErrTimeout)
		require.True(t, client.IsRetryable(err) && !errors.Is(err, client.ErrCanceled))

		err = errOf(s.incr(ctx).Chain(count).AddTimeout(limit).Wait(ctx))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.True(t, client.IsUnknownOutcome(err))

		fallBack := func(error) *number { return count(0) }
		require.EqualValues(t, 1, must(count(0).AddTimeout(time.Millisecond).ChainErrback(fallBack).Wait(ctx)))

		short, began := within(t, 50*time.Millisecond), time.Now()
		bounded := func(error) *number { return s.tab.SortKeyCountAsync(short, b("h")) }
		require.ErrorIs(t, errOf(bounded(nil).ChainErrback(bounded).Wait(ctx)), client.ErrTimeout)
		require.Equal(t, 50*time.Millisecond, time.Since(began), "one context bounds a call and its fallback")

		cancelled := count(0).AddTimeout(limit)
		cancelled.Cancel()
		require.ErrorIs(t, errOf(cancelled.Wait(ctx)), client.ErrCanceled)
	})
}

func TestACancellerRunsOnceAndOnlyBeforeTheResult(t *testing.T) {
	calls := 0
	waiting, _ := client.NewDeferredWithCancel[int](func() { calls++ })
	fired, fire := client.NewDeferredWithCancel[int](func() { calls++ })
	next, _ := client.NewDeferredWithCancel[int](func() { calls++ })
	fire(1, nil)
	list := []*client.Deferred[int]{waiting, fired}
	all := client.Gather(list...)
	list[0] = next
	all.Cancel()
	waiting.Cancel()
	require.Equal(t, 1, calls)
	require.ErrorIs(t, errOf(waiting.Result()), client.ErrCanceled)
	require.ErrorIs(t, errOf(next.Result()), client.ErrPending)
}

func TestGoexitFailsOneDeferredAndCostsNoWorker(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "INCR"}, 0, fakekv.Action{Delay: time.Millisecond})
		ctx := t.Context()
		exit := func(int64) (int64, error) {
			runtime.Goexit()
			return 0, nil
		}
		for range 5 {
			call := s.incr(ctx)
			spawned := client.Async(ctx, func(context.Context) (int64, error) { return exit(0) })
			for _, o := range must(client.Gather(s.incr(ctx).AddCallback(exit), client.Then(call, exit), spawned).Wait(ctx)) {
				require.ErrorContains(t, o.Err, "Goexit")
			}
			require.NoError(t, errOf(call.Wait(ctx)))
		}
		require.NoError(t, s.tab.Client().Drain(ctx))
	})
}

// failureLog is a Logger and an UnhandledHook.
type failureLog struct {
	mu       sync.Mutex
	errs     []string
	warnings []string
}

func (l *failureLog) OnUnhandled(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.errs = append(l.errs, err.Error())
}

func (l *failureLog) Log(level client.Level, message string, _ ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if level == client.LevelWarn {
		l.warnings = append(l.warnings, message)
	}
}

func TestFailuresThatNobodyReadsAreReported(t *testing.T) {
	log := new(failureLog)
	simulate(t, func(t *testing.T, s *sim) {
		ctx := t.Context()
		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		failing := func(text string) *number {
			return s.incr(ctx).AddCallback(func(int64) (int64, error) { return 0, errors.New(text) })
		}
		failing("dropped")
		client.GatherValues(failing("handed on"))
		failing("passed by an errback").AddErrback(func(err error) (int64, error) { return 0, err })
		s.incr(ctx).AddCallback(func(int64) (int64, error) { panic("oops") })
		s.tab.IncrAsync(ctx, nil, nil, 1)

		require.Error(t, errOf(failing("read").Wait(ctx)))
		require.Error(t, errOf(s.tab.Get(ctx, b("absent"), nil)))
		late := failing("handled late")
		<-late.Done()
		late.AddErrback(func(error) (int64, error) { return 0, nil })
		s.tab.GetAsync(cancelled, b("h"), nil)
		kept := failing("read after Drain")

		time.Sleep(time.Second)
		require.NoError(t, s.tab.Client().Drain(ctx))
		require.Error(t, errOf(kept.Result()))
	}, client.WithHooks(log), client.WithLogger(log))
	require.ElementsMatch(t, []string{
		"dropped", "handed on", "passed by an errback", "panic in callback: oops",
		"incr temp: invalid argument: empty hash key",
	}, log.errs)
	require.ElementsMatch(t, append(slices.Repeat([]string{"unhandled failure of a Deferred"}, 5), "panic in callback"),
		log.warnings)
}

func TestMereAnswersAreNotReported(t *testing.T) {
	log := new(failureLog)
	simulate(t, func(t *testing.T, s *sim) {
		s.OrderedSteps("ordered")
		ctx, ordered := t.Context(), s.tab.Client().Table("ordered").Ordered()
		miss := func(change func(error) error) *client.Deferred[[]byte] {
			return s.tab.GetAsync(ctx, b("h"), nil).AddErrback(func(err error) ([]byte, error) { return nil, change(err) })
		}
		wrap := func(err error) error { return fmt.Errorf("cache: %w", err) }
		s.tab.GetAsync(ctx, b("h"), nil)
		client.GatherFirst(miss(wrap), miss(wrap))
		s.tab.GetRecordAsync(ctx, b("h"), nil)
		s.tab.TTLAsync(ctx, b("h"), nil)
		ordered.GetAsync(ctx, "k")
		ordered.LastAsync(ctx, "")
		s.tab.Scan(b("h"), client.Range{}, client.ScanOptions{}).NextAsync()

		s.tab.ExpireAsync(ctx, b("h"), nil, time.Hour)
		miss(func(error) error { return wrap(io.EOF) })
		miss(func(err error) error { return errors.Join(err, errApplication) })

		time.Sleep(time.Second)
		require.NoError(t, s.tab.Client().Drain(ctx))
	}, client.WithHooks(log), client.WithLogger(log))
	require.Len(t, log.errs, 3)
	require.Subset(t, log.errs, []string{"expire temp: not found", "cache: EOF"})
	require.Len(t, log.warnings, 3)
}
