package released

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// This file runs programs for the Go client against fakekv, in simulated time. It is also compiled in the last
// release, with goprogramcalls_test.go. So both may use only the API of that release, and no other file here.
//
// A statement names a way to wait, a context, and the work. Each call names its fault and its latency:
//
//	Wait(Deadline(31), Chain(Incr(ok, 20), Get(busy, 8)))
//
// Times are in milliseconds. The nth call of each statement goes to the nth table.

// runGoPrograms returns the result of each statement. No other test may run meanwhile; see memnet.Run.
func runGoPrograms(t *testing.T, programs [][]string) (results [][]string) {
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) {
		for _, statements := range programs {
			results = append(results, runGoProgram(t, statements))
		}
	})
	return results
}

type goProgram struct {
	t       *testing.T
	network memnet.Network
	fake    *fakekv.Cluster
	tables  []string

	// These belong to the current statement.
	client *client.Client
	calls  int
	faults []*fakekv.Rule
}

func runGoProgram(t *testing.T, statements []string) (results []string) {
	p := &goProgram{t: t}
	var err error
	p.fake, err = fakekv.New(fakekv.Options{Nodes: 2, Listen: p.network.Listen})
	require.NoError(t, err)
	defer p.fake.Close()
	for _, statement := range statements {
		parsed, err := parser.ParseExpr(statement)
		require.NoError(t, err, statement)
		results = append(results, p.run(termOf(parsed)))
	}
	return results
}

// term is a name or a number, with its arguments.
type term struct {
	name string
	args []term
}

func termOf(e ast.Expr) term {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return term{name: types.ExprString(e)}
	}
	whole := termOf(call.Fun)
	for _, arg := range call.Args {
		whole.args = append(whole.args, termOf(arg))
	}
	return whole
}

func (p *goProgram) duration(number term) time.Duration {
	ms, err := strconv.Atoi(number.name)
	require.NoError(p.t, err)
	return time.Duration(ms) * time.Millisecond
}

// callTimeout is longer than any statement whose calls are answered.
const callTimeout = time.Second

func (p *goProgram) connect() *client.Client {
	noJitter := client.Backoff{Min: 1, Max: 1}
	c, err := client.Open(p.t.Context(), p.fake.Metas(), client.WithDialer(p.network.Dial),
		client.WithTimeouts(client.Timeouts{Read: callTimeout, Write: callTimeout}),
		client.WithRetry(client.RetryPolicy{MaxAttempts: 2, Busy: noJitter, Route: noJitter, Connect: noJitter}))
	require.NoError(p.t, err)
	return c
}

// run returns the result of a statement, and what is stored once all its work has ended.
func (p *goProgram) run(statement term) string {
	p.client, p.calls = p.connect(), 0
	defer p.client.Close()
	ctx, cancel := p.context(statement.args[0])
	defer cancel()
	result := p.await(ctx, statement.name, statement.args[1:])
	time.Sleep(callTimeout)
	for _, fault := range p.faults {
		fault.Remove()
	}
	p.faults = nil
	return result + "\n" + p.stored()
}

func (p *goProgram) context(kind term) (context.Context, context.CancelFunc) {
	if kind.name == "Deadline" {
		return context.WithTimeout(p.t.Context(), p.duration(kind.args[0]))
	}
	ctx, cancel := context.WithCancel(p.t.Context())
	if kind.name == "CancelAfter" {
		time.AfterFunc(p.duration(kind.args[0]), cancel)
	}
	return ctx, cancel
}

func (p *goProgram) await(ctx context.Context, way string, work []term) string {
	switch way {
	case "Call":
		return describeResult(p.blocking(work[0])(ctx))
	case "WaitForCall":
		return describeResult(goCalls[work[0].name].awaited(ctx, p.tableFor(work[0])))
	case "WaitForEach":
		return waitForEach(ctx, startAll(ctx, p.prepareAll(work)))
	case "Outcomes", "OutcomesLater":
		outcomes, err := client.Gather(startAll(ctx, p.prepareAll(work))...).Wait(ctx)
		if way == "OutcomesLater" {
			time.Sleep(callTimeout)
		}
		return describeResult(printResult(outcomes, err))
	}
	d := p.prepare(work[0])(ctx)
	switch way {
	case "Wait":
		select {
		case <-ctx.Done():
			synctest.Wait() // or Wait would race with the steps that the end of the context sets off
		case <-d.Done():
		}
		return describeResult(d.Wait(ctx))
	case "Abandon": // only the wait ends
		brief, cancel := context.WithTimeout(ctx, p.duration(work[1]))
		defer cancel()
		return describeResult(d.Wait(brief))
	case "Cancel":
		time.AfterFunc(p.duration(work[1]), d.Cancel)
	case "Drain":
		require.NoError(p.t, p.client.Drain(p.t.Context()))
	}
	<-d.Done()
	return describeResult(d.Result())
}

// waitForEach also says if the waits have outlasted their context by more than one grace for callbacks.
func waitForEach(ctx context.Context, all []deferred) string {
	const tolerance = 75 * time.Millisecond
	ended := make(chan time.Time, 1)
	context.AfterFunc(ctx, func() { ended <- time.Now() })
	var results []string
	for _, d := range all {
		results = append(results, describeResult(d.Wait(ctx)))
	}
	if ctx.Err() != nil && time.Since(<-ended) > tolerance {
		results = append(results, "late")
	}
	return strings.Join(results, "; ")
}

type (
	deferred     = *client.Deferred[[]byte]
	asyncWork    = func(context.Context) deferred
	blockingWork = func(context.Context) ([]byte, error)
)

func (p *goProgram) prepareAll(terms []term) (all []asyncWork) {
	for _, work := range terms {
		all = append(all, p.prepare(work))
	}
	return all
}

func startAll(ctx context.Context, all []asyncWork) (started []deferred) {
	for _, start := range all {
		started = append(started, start(ctx))
	}
	return started
}

// prepare sets up the tables and faults of some work, and returns the function that starts it.
func (p *goProgram) prepare(work term) asyncWork {
	switch work.name {
	case "Async":
		return p.function(work.args)
	case "AddTimeout":
		start, timeout := p.prepare(work.args[0]), p.duration(work.args[1])
		return func(ctx context.Context) deferred { return start(ctx).AddTimeout(timeout) }
	}
	if call, ok := goCalls[work.name]; ok {
		table := p.tableFor(work)
		return func(ctx context.Context) deferred { return call.async(ctx, table) }
	}
	parts := p.prepareAll(work.args)
	return func(ctx context.Context) deferred { return combine(ctx, work.name, parts) }
}

var errOfApplication = errors.New("the application has failed")

type ownError struct{ error }

func (e *ownError) Unwrap() error { return e.error }

func combine(ctx context.Context, combinator string, parts []asyncWork) deferred {
	next := func([]byte) deferred { return parts[1](ctx) }
	switch combinator {
	case "Chain":
		return parts[0](ctx).Chain(next)
	case "ThenAsync":
		return client.ThenAsync(parts[0](ctx), next)
	case "ChainErrback":
		return parts[0](ctx).ChainErrback(func(error) deferred { return next(nil) })
	case "RetryErrback":
		return parts[0](ctx).ChainErrback(func(err error) deferred {
			if client.IsRetryable(err) {
				return next(nil)
			}
			return client.Fail[[]byte](err)
		})
	case "WrapInOwnType":
		return parts[0](ctx).AddErrback(func(err error) ([]byte, error) { return nil, &ownError{err} })
	case "Recover":
		return parts[0](ctx).AddErrback(func(error) ([]byte, error) { return []byte("recovered"), nil })
	case "Wrap":
		return parts[0](ctx).AddErrback(func(err error) ([]byte, error) { return nil, fmt.Errorf("wrapped: %w", err) })
	case "Reject":
		return parts[0](ctx).AddCallback(func([]byte) ([]byte, error) { return nil, errOfApplication })
	case "Gather":
		return printed(client.Gather(startAll(ctx, parts)...))
	case "GatherValues":
		return printed(client.GatherValues(startAll(ctx, parts)...))
	case "GatherFirst":
		return client.GatherFirst(startAll(ctx, parts)...)
	}
	panic("unknown combinator " + combinator)
}

// function runs two blocking steps in client.Async.
func (p *goProgram) function(steps []term) asyncWork {
	first, second := p.blocking(steps[0]), p.blocking(steps[1])
	return func(ctx context.Context) deferred {
		d := client.Async(ctx, func(ctx context.Context) ([]byte, error) {
			if _, err := first(ctx); err != nil {
				return nil, err
			}
			return second(ctx)
		})
		synctest.Wait() // Drain knows of the function only from its first call on
		return d
	}
}

func (p *goProgram) blocking(work term) blockingWork {
	if work.name == "Sleep" {
		pause := p.duration(work.args[0])
		return func(context.Context) ([]byte, error) {
			time.Sleep(pause)
			return []byte("slept"), nil
		}
	}
	table := p.tableFor(work)
	return func(ctx context.Context) ([]byte, error) { return goCalls[work.name].blocking(ctx, table) }
}

var comparedErrors = []error{
	context.Canceled, context.DeadlineExceeded, errOfApplication, client.ErrBusy, client.ErrCanceled,
	client.ErrCannotTell, client.ErrClosed, client.ErrConditionFailed, client.ErrDenied, client.ErrDiskFull,
	client.ErrInvalidArgument, client.ErrNotFound, client.ErrServer, client.ErrTimeout, client.ErrUnavailable,
}

// describeResult returns a value and all that a program can test of its error. Messages may change.
func describeResult(value []byte, err error) string {
	if err == nil {
		return string(value)
	}
	facts := map[string]bool{
		"IsRetryable":      client.IsRetryable(err),
		"IsUnknownOutcome": client.IsUnknownOutcome(err),
		"os.IsTimeout":     os.IsTimeout(err),
	}
	_, facts["has its own type"] = err.(*ownError) //nolint:errorlint // programs do assert types
	for _, target := range comparedErrors {
		facts["is "+target.Error()] = errors.Is(err, target)
		facts["== "+target.Error()] = err == target //nolint:errorlint // programs do compare errors in this way
	}
	if e, ok := errors.AsType[*client.Error](err); ok {
		facts[fmt.Sprintf("as Error{%s %v %v}", e.Op, e.Code, e.Class)] = true
	}
	if e, ok := errors.AsType[*client.BatchError](err); ok {
		facts[fmt.Sprintf("as BatchError{%d of %d}", e.Failed, e.Total)] = true
	}
	var holding []string
	for fact, holds := range facts {
		if holds {
			holding = append(holding, fact)
		}
	}
	slices.Sort(holding)
	return fmt.Sprintf("%serror(%s)", value, strings.Join(holding, ", "))
}
