package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var errApplication = errors.New("the application's own error")

func TestRandomChainsAgainstALoop(t *testing.T) {
	skip.IfShort(t)
	t.Run("callbacks", func(t *testing.T) {
		rnd := seed.Rand(t)
		for range 300 {
			checkRandomCallbacks(t, rnd)
		}
	})
	t.Run("calls", func(t *testing.T) {
		rnd := seed.Rand(t)
		simulate(t, func(t *testing.T, s *sim) {
			s.createFaultyTables()
			for range 1500 {
				checkRandomProgram(t, s, rnd)
			}
		})
	})
}

// checkRandomCallbacks requires of a chain the result of running its steps one after the other, whenever the first
// result arrives and however long the asynchronous steps take.
func checkRandomCallbacks(t *testing.T, rnd *rand.Rand) {
	d, fire := client.NewDeferred[string]()
	due := []func(){func() { fire("", nil) }}
	var want, got client.Outcome[string]
	var ran, wantRan []int
	for i := range 10 {
		failure := oneOf(rnd, nil, nil, errApplication)
		step := func(v string) (string, error) {
			ran = append(ran, i)
			return fmt.Sprint(v, i), failure
		}
		later := func(v string) *client.Deferred[string] {
			inner, fire := client.NewDeferred[string]()
			due = append(due, func() { fire(step(v)) })
			return inner
		}
		applies, input := want.Err == nil, want.Value
		switch rnd.IntN(5) {
		case 0:
			d.AddCallback(step)
		case 1:
			applies, input = !applies, ""
			d.AddErrback(func(error) (string, error) { return step("") })
		case 2:
			applies = true
			d.AddBoth(func(v string, _ error) (string, error) { return step(v) })
		case 3:
			d.Chain(later)
		case 4:
			applies, input = !applies, ""
			d.ChainErrback(func(error) *client.Deferred[string] { return later("") })
		}
		if applies {
			want.Value, want.Err = fmt.Sprint(input, i), failure
			wantRan = append(wantRan, i)
		}
		for ; len(due) > 0 && (i == 9 || rnd.IntN(3) == 0); due = due[1:] {
			require.Equal(t, client.ErrPending, errOf(d.Result()))
			due[0]()
		}
	}
	got.Value, got.Err = d.Result()
	require.Equal(t, want, got)
	require.Equal(t, wantRan, ran)
}

func oneOf[T any](rnd *rand.Rand, choices ...T) T { return choices[rnd.IntN(len(choices))] }

// createFaultyTables makes tables such as "busy2", which refuses every call after 2 ms.
func (s *sim) createFaultyTables() {
	for fate, action := range map[string]fakekv.Action{
		"ok": {}, "busy": {Error: code.Busy.String()}, "lost": {Apply: true, Error: code.Timeout.String()},
	} {
		for ms := 1; ms <= 3; ms++ {
			action.Delay = time.Duration(ms) * time.Millisecond
			s.CreateTable(fmt.Sprint(fate, ms), 1)
			s.Script(fakekv.Match{Table: fmt.Sprint(fate, ms)}, 0, action)
		}
	}
}

// checkRandomProgram holds the error of a program against what the servers have stored, in both directions.
func checkRandomProgram(t *testing.T, s *sim, rnd *rand.Rand) {
	workers := client.WithCallbackWorkers(oneOf(rnd, 0, 4))
	quiet := client.WithLogger(client.SlogLogger(slog.New(slog.DiscardHandler)))
	p := &program{t: t, rnd: rnd, c: s.open(t, noRetries, workers, quiet).Client(), writePercent: oneOf(rnd, 0, 20, 50)}
	root, before := p.draw(4), s.Applied("INCR")
	d := root.start(t.Context())
	client.Gather(d) // takes the error over, for which Drain would otherwise run the garbage collector
	if strings.Contains(root.text, "Async(") {
		synctest.Wait() // until its first call, Drain does not know of that function
	}
	if rnd.IntN(2) == 0 {
		<-d.Done()
	}
	require.NoError(t, p.c.Drain(within(t, time.Second)), root.text)
	err := errOf(d.Result())
	time.Sleep(10 * time.Millisecond) // the servers still apply writes that were given up
	stored := s.Applied("INCR") - before

	about := fmt.Sprintf("%s has stored %d: %v", root.text, stored, err)
	require.NotErrorIs(t, err, client.ErrPending, about)
	require.NotErrorIs(t, err, client.ErrClosed, about)
	if !p.racy {
		require.Equal(t, root.fails, err != nil, about)
		require.Equal(t, root.stores, stored, about)
	}
	mightHaveWritten := p.unanswered.Load() || p.leftRunning.Load()
	switch {
	case stored > 0:
		require.False(t, client.IsRetryable(err), "a write would be repeated: %s", about)
		hidden := isInterrupted(err) && !client.IsUnknownOutcome(err)
		require.False(t, hidden, "a write is hidden: %s", about)
	case !mightHaveWritten:
		require.False(t, client.IsUnknownOutcome(err), "nothing was written: %s", about)
		first, ok := errors.AsType[*client.Error](err)
		require.Equal(t, ok && isTransient(first.Kind), client.IsRetryable(err), about)
	}
}

func isTransient(err error) bool {
	return errors.Is(err, client.ErrBusy) || errors.Is(err, client.ErrTimeout)
}

func isInterrupted(err error) bool { return isTransient(err) || errors.Is(err, client.ErrCanceled) }

// program draws a tree of calls and combinators, and notes what happens when it runs.
type program struct {
	t            *testing.T
	rnd          *rand.Rand
	c            *client.Client
	writePercent int
	gatherings   int
	racy         bool // the result depends on the order of events

	unanswered  atomic.Bool // a write has an unknown outcome of its own
	leftRunning atomic.Bool // a gathering had a value or an answer, for which it does not await its other members
}

// fragment is a part of a program. fails and stores are what a loop of blocking calls would do in its place.
type fragment struct {
	text   string
	start  func(context.Context) *number
	fails  bool
	stores int
}

func (p *program) draw(depth int) fragment {
	if depth == 0 || p.rnd.IntN(6) == 0 {
		return p.call()
	}
	return oneOf(p.rnd, p.sequence, p.sequence, p.gathering, p.interruption, p.callback)(depth - 1)
}

func (p *program) call() fragment {
	fate := oneOf(p.rnd, "ok", "ok", "ok", "ok", "busy", "busy", "lost")
	table := p.c.Table(fmt.Sprint(fate, 1+p.rnd.IntN(3)))
	f := fragment{text: "read " + table.Name(), fails: fate != "ok"}
	f.start = func(ctx context.Context) *number { return table.SortKeyCountAsync(ctx, b("h")) }
	if p.rnd.IntN(100) >= p.writePercent {
		return f
	}
	f.text = "write " + table.Name()
	if fate != "busy" {
		f.stores = 1
	}
	f.start = func(ctx context.Context) *number {
		return table.IncrAsync(ctx, b("h"), nil, 1).AddErrback(func(err error) (int64, error) {
			p.unanswered.CompareAndSwap(false, client.IsUnknownOutcome(err))
			return 0, err
		})
	}
	return f
}

func (p *program) sequence(depth int) fragment {
	kind, gatherings := oneOf(p.rnd, "Chain", "ThenAsync", "ChainErrback", "Async", "AsyncOn"), p.gatherings
	first, second := p.draw(depth), p.draw(depth)
	if strings.HasPrefix(kind, "Async") && p.gatherings > gatherings {
		p.racy = true // the end of the function cancels the members that were left running
	}
	f := first
	f.text = fmt.Sprintf("%s(%s, %s)", kind, first.text, second.text)
	if first.fails == (kind == "ChainErrback") {
		f.fails, f.stores = second.fails, first.stores+second.stores
	}
	both := func(ctx context.Context) (int64, error) {
		if _, err := first.start(ctx).Wait(ctx); err != nil {
			return 0, err
		}
		return second.start(ctx).Wait(ctx)
	}
	f.start = func(ctx context.Context) *number {
		next := func(int64) *number { return second.start(ctx) }
		switch kind {
		case "Chain":
			return first.start(ctx).Chain(next)
		case "ThenAsync":
			return client.ThenAsync(first.start(ctx), next)
		case "ChainErrback":
			return first.start(ctx).ChainErrback(func(error) *number { return next(0) })
		case "AsyncOn":
			return client.AsyncOn(ctx, p.c, both)
		default:
			return client.Async(ctx, both)
		}
	}
	return f
}

func (p *program) gathering(depth int) fragment {
	p.gatherings++
	kind := oneOf(p.rnd, "GatherValues", "GatherValues", "GatherValues", "GatherFirst", "Gather")
	x, y := p.draw(depth), p.draw(depth)
	f := fragment{text: fmt.Sprintf("%s(%s, %s)", kind, x.text, y.text), stores: x.stores + y.stores}
	f.fails = map[string]bool{"GatherValues": x.fails || y.fails, "GatherFirst": x.fails && y.fails}[kind]
	f.start = func(ctx context.Context) *number {
		members := []*number{x.start(ctx), y.start(ctx)}
		switch kind {
		case "GatherValues":
			return lengthOf(client.GatherValues(members...)).AddErrback(func(err error) (int64, error) {
				p.leftRunning.CompareAndSwap(false, !isInterrupted(err))
				return 0, err
			})
		case "GatherFirst":
			return client.GatherFirst(members...).AddCallback(func(n int64) (int64, error) {
				p.leftRunning.Store(true)
				return n, nil
			})
		default:
			return lengthOf(client.Gather(members...))
		}
	}
	return f
}

func lengthOf[T any](d *client.Deferred[[]T]) *number {
	return client.Then(d, func(all []T) (int64, error) { return int64(len(all)), nil })
}

func (p *program) interruption(depth int) fragment {
	p.racy = true
	kind := oneOf(p.rnd, "AddTimeout", "Cancel", "WithTimeout", "WithCancel")
	inner, after := p.draw(depth), time.Duration(p.rnd.IntN(10))*time.Millisecond/2
	return fragment{text: fmt.Sprintf("%s(%s, %v)", kind, inner.text, after), start: func(ctx context.Context) *number {
		switch kind {
		case "AddTimeout":
			return inner.start(ctx).AddTimeout(after)
		case "Cancel":
			d := inner.start(ctx)
			time.AfterFunc(after, d.Cancel)
			return d
		case "WithTimeout":
			ctx, cancel := context.WithTimeout(ctx, after)
			p.t.Cleanup(cancel)
			return inner.start(ctx)
		default:
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(after, cancel)
			return inner.start(ctx)
		}
	}}
}

// callback adds a step that changes the error. An *Error of its own stands for that of a blocking read.
func (p *program) callback(depth int) fragment {
	kind, inner := oneOf(p.rnd, "recover", "wrap", "fail", "busy", "panic"), p.draw(depth)
	busy := &client.Error{Op: "get", Kind: client.ErrBusy}
	f := inner
	f.text = fmt.Sprintf("%s(%s)", kind, inner.text)
	if kind != "wrap" {
		f.fails = kind != "recover"
	}
	f.start = func(ctx context.Context) *number {
		return inner.start(ctx).AddBoth(func(n int64, err error) (int64, error) {
			switch {
			case kind == "panic":
				panic(busy)
			case kind == "wrap" && err != nil:
				return n, fmt.Errorf("wrapped: %w", err)
			}
			return n, map[string]error{"fail": errApplication, "busy": busy}[kind]
		})
	}
	return f
}
