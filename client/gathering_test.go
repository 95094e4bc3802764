package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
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

func TestHowLongWaitDelaysTheErrorOfGatherValues(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		const ms = time.Millisecond
		ctx := t.Context()
		read := func(int64) *number { return s.read(ctx, "ok3") }
		write := func(int64) *number { return s.incr(ctx) }
		endless := func() *number {
			return client.Async(ctx, func(context.Context) (int64, error) {
				<-ctx.Done()
				return 0, nil
			})
		}
		beside := func(others ...*number) *number {
			return lengthOf(client.GatherValues(append(others, s.read(ctx, "busy1"))...))
		}
		check := func(ctx context.Context, d *number, after time.Duration, retryable bool) {
			t.Helper()
			began := time.Now()
			err := errOf(d.Wait(ctx))
			require.ErrorIs(t, err, client.ErrBusy)
			require.Equal(t, after, time.Since(began))
			require.Equal(t, retryable, client.IsRetryable(err))
			require.Equal(t, !retryable, client.IsUnknownOutcome(err))
		}
		check(ctx, beside(read(0)), ms, true)
		check(ctx, beside(read(0).Chain(read)), 6*ms, true)
		check(ctx, beside(read(0).Chain(read)).AddTimeout(2*ms), 6*ms, true)
		check(ctx, beside(beside(read(0).Chain(read))), 6*ms, true)
		check(ctx, beside(beside(read(0).Chain(write))), 3*ms, false)
		check(ctx, beside(write(0), endless()), ms, false)
		check(ctx, beside(read(0).Chain(write), endless()), 3*ms, false)
		check(ctx, beside(endless()), 10*time.Second+ms, false)
		check(ctx, beside(endless()).AddTimeout(2*ms), 52*ms, false)
		check(within(t, time.Second+ms), beside(endless()), 500*ms+ms, false)
		own, _ := client.NewDeferred[int64]()
		check(ctx, beside(own.Chain(read)), ms, false)

		answered := client.GatherValues(client.Fail[int64](client.ErrNotFound), endless())
		require.Equal(t, client.ErrNotFound, errOf(answered.Result()))

		short := within(t, ms)
		fallback := s.read(short, "ok3").ChainErrback(func(error) *number { return read(0) }).Chain(write)
		require.True(t, client.IsUnknownOutcome(errOf(client.GatherValues(s.read(short, "ok3"), fallback).Wait(ctx))))
	}, noRetries)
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

func TestGatherValuesDoesNotWaitInVain(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		ctx := t.Context()
		endlessAfter := func(step func(context.Context) *number) *number {
			return client.Async(ctx, func(ctx context.Context) (int64, error) {
				time.Sleep(5 * time.Millisecond)
				n, err := step(ctx).Wait(ctx)
				<-ctx.Done()
				return n, err
			})
		}
		read := func(ctx context.Context) *number { return s.read(ctx, "ok3") }
		check := func(why string, failing, other *number) {
			began := time.Now()
			err := errOf(client.GatherValues(failing, other).Wait(ctx))
			assert.True(t, client.IsUnknownOutcome(err), "%s: %v", why, err)
			assert.Less(t, time.Since(began), time.Second, why)
		}
		check("a member has written meanwhile", s.read(ctx, "busy1"), endlessAfter(s.incr))
		check("the client is closed", client.Fail[int64](client.ErrClosed), endlessAfter(read))
		check("another library has timed out", client.Fail[int64](context.DeadlineExceeded), endlessAfter(read))
		own, _ := client.NewDeferred[int64]()
		gated := read(ctx).Chain(func(int64) *number { return own }).Chain(func(int64) *number { return s.incr(ctx) })
		check("a member has come to wait for the program", s.read(ctx, "busy1"), gated)
	}, noRetries)
}

func TestAGatheredFunctionMayWriteAfterItsCancellation(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		ctx := t.Context()
		for _, own := range []context.Context{ctx, within(t, 0)} {
			writer := client.Async(own, func(own context.Context) (int64, error) {
				time.Sleep(time.Second)
				return s.incr(context.WithoutCancel(own)).Wait(ctx)
			})
			err := errOf(client.GatherValues(s.read(ctx, "ok3"), writer).AddTimeout(time.Millisecond).Wait(ctx))
			must(writer.Wait(ctx))
			assert.True(t, client.IsUnknownOutcome(err), "%v", err)
		}

		shared := within(t, time.Millisecond)
		reader := client.Async(shared, func(ctx context.Context) (int64, error) {
			time.Sleep(time.Second)
			return s.read(ctx, "ok1").Wait(ctx)
		})
		err := errOf(client.GatherValues(s.read(shared, "ok3"), reader).Wait(ctx))
		assert.True(t, client.IsRetryable(err), "the deadline of all members has passed: %v", err)
		<-reader.Done()
	}, noRetries)
}

func TestAFallbackGetsTheErrorOfGatherValuesImmediately(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const ms = time.Millisecond
		s.createFaultyTables()
		s.CreateTable("silent", 1)
		s.Script(fakekv.Match{Table: "silent"}, 0, fakekv.Action{Silence: true})
		s.CreateTable("busy600", 1)
		s.Script(fakekv.Match{Table: "busy600"}, 0, fakekv.Action{Delay: 600 * ms, Error: code.Busy.String()})
		withFallback := func(ctx context.Context, failing *number) *number {
			slow := client.Async(ctx, func(ctx context.Context) (int64, error) {
				<-ctx.Done()
				return 0, ctx.Err()
			})
			page := lengthOf(client.GatherValues(failing, slow))
			return page.ChainErrback(func(error) *number { return s.read(ctx, "ok1") })
		}
		succeedsAfter := func(ctx context.Context, want time.Duration, d *number) {
			t.Helper()
			began := time.Now()
			require.NoError(t, errOf(d.Wait(ctx)))
			require.InDelta(t, want, time.Since(began), float64(5*ms)) // deadlines are rounded to the client's ticks
		}
		request := within(t, 2*time.Second)
		succeedsAfter(request, 201*ms, withFallback(request, s.read(within(t, 200*ms), "silent")))
		ctx := t.Context()
		succeedsAfter(ctx, 601*ms, withFallback(ctx, s.read(ctx, "busy600")).AddTimeout(time.Second))
		succeedsAfter(ctx, 2*ms, client.Async(ctx, func(ctx context.Context) (int64, error) {
			return withFallback(ctx, s.read(ctx, "busy1")).Wait(ctx)
		}).AddTimeout(time.Second))
	}, noRetries)
}

func TestWaitWithdrawsAnUnknownOutcomeOnlyIfNothingWasWritten(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		ctx := t.Context()
		read := func(int64) *number { return s.read(ctx, "ok3") }
		write := func(int64) *number { return s.incr(ctx) }
		page := func(step func(int64) *number) *number {
			return lengthOf(client.GatherValues(s.read(ctx, "busy1"), read(0).Chain(step)))
		}
		wrap := func(err error) (int64, error) {
			assert.True(t, client.IsUnknownOutcome(err), "an errback cannot know yet: %v", err)
			return 0, fmt.Errorf("page: %w", err)
		}
		failAfter := func(step func(int64) *number) func(error) *number {
			return func(err error) *number { return step(0).AddCallback(func(int64) (int64, error) { return 0, err }) }
		}
		busy := func(error) *number { return s.read(ctx, "busy1") }
		bridged := func(d *number) *number {
			own, fire := client.NewDeferred[int64]()
			d.AddBoth(func(n int64, err error) (int64, error) {
				fire(n, err)
				return n, nil
			})
			return own
		}
		for name, consumer := range map[string]func(*number) *number{
			"wrapped":            func(d *number) *number { return d.AddErrback(wrap) },
			"bridged":            bridged,
			"after a read":       func(d *number) *number { return d.ChainErrback(failAfter(read)) },
			"a failing fallback": func(d *number) *number { return d.ChainErrback(busy) },
			"joined":             func(d *number) *number { return client.GatherFirst(d, page(read)) },
		} {
			err := errOf(consumer(page(read)).Wait(ctx))
			e, _ := errors.AsType[*client.Error](err)
			assert.True(t, client.IsRetryable(err) && !client.IsUnknownOutcome(err) && !e.Unknown, "%s: %v", name, err)
			assert.NotContains(t, err.Error(), "unknown", name)
			assert.ErrorIs(t, err, client.ErrBusy, name)
			err = errOf(consumer(page(write)).Wait(ctx))
			assert.True(t, client.IsUnknownOutcome(err) && !client.IsRetryable(err), "%s: %v", name, err)
		}
		err := errOf(bridged(page(read).ChainErrback(failAfter(write))).Wait(ctx))
		assert.True(t, client.IsUnknownOutcome(err), "the errback has written: %v", err)

		polled := page(read)
		<-polled.Done()
		assert.True(t, client.IsUnknownOutcome(errOf(polled.Result())))
		time.Sleep(time.Second)
		assert.True(t, client.IsRetryable(errOf(polled.Result())))
	}, noRetries)
}

type pageError struct{ cause error }

func (e *pageError) Error() string { return "page: " + e.cause.Error() }
func (e *pageError) Unwrap() error { return e.cause }

// forEachLastStep calls test with a function that gathers a busy read and a chain, whose last step reads or writes.
func forEachLastStep(t *testing.T, test func(t *testing.T, page func() *number, writes bool)) {
	for _, writes := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *sim) {
			s.createFaultyTables()
			ctx := t.Context()
			step := func(int64) *number {
				if writes {
					return s.incr(ctx)
				}
				return s.read(ctx, "ok3")
			}
			test(t, func() *number {
				return lengthOf(client.GatherValues(s.read(ctx, "busy1"), s.read(ctx, "ok3").Chain(step)))
			}, writes)
		}, noRetries)
	}
}

func TestWaitReturnsAnErrbacksOwnError(t *testing.T) {
	forEachLastStep(t, func(t *testing.T, page func() *number, writes bool) {
		own := new(pageError)
		d := page().AddErrback(func(err error) (int64, error) {
			own.cause = err
			return 0, own
		})
		err := errOf(d.Wait(t.Context()))
		require.Same(t, own, err)
		require.Same(t, own, errOf(d.Result()))
		require.Equal(t, !writes, client.IsRetryable(err))
		require.Equal(t, writes, client.IsUnknownOutcome(err))
		require.Equal(t, writes, strings.Contains(err.Error(), "outcome unknown"))
	})
}

func TestOutcomeOfGatherBecomesRetryableIfNothingWasWritten(t *testing.T) {
	forEachLastStep(t, func(t *testing.T, page func() *number, writes bool) {
		err := must(client.Gather(page()).Wait(t.Context()))[0].Err
		require.True(t, client.IsUnknownOutcome(err), "a member is still running")
		time.Sleep(time.Second)
		require.Equal(t, !writes, client.IsRetryable(err))
		require.Equal(t, writes, client.IsUnknownOutcome(err))
	})
}

func TestClearedErrorIsUnknownAgainBesideAWrite(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.createFaultyTables()
		ctx := t.Context()
		page := func(step func(int64) *number) *number {
			return lengthOf(client.GatherValues(s.read(ctx, "busy1"), s.read(ctx, "ok3").Chain(step)))
		}
		write := func(int64) *number { return s.incr(ctx) }
		for name, writer := range map[string]func() *number{
			"an earlier write": func() *number { return write(0) },
			"a later write":    func() *number { return page(write) },
		} {
			cleared := must(client.Gather(page(func(int64) *number { return s.read(ctx, "ok3") })).Wait(ctx))[0].Err
			time.Sleep(time.Second)
			require.True(t, client.IsRetryable(cleared))
			d := writer().AddBoth(func(int64, error) (int64, error) { return 0, &pageError{cleared} })
			require.True(t, client.IsUnknownOutcome(errOf(d.Wait(ctx))), name)
		}
	}, noRetries)
}
