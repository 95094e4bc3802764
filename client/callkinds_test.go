package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// factsOf returns what a program can learn from an error without reading its text.
func factsOf(err error) string {
	facts := fmt.Sprintf("%T retryable=%v unknown=%v timeout=%v",
		err, client.IsRetryable(err), client.IsUnknownOutcome(err), os.IsTimeout(err))
	if e, ok := errors.AsType[*client.Error](err); ok {
		facts += fmt.Sprint(" ", e.Op, e.Kind, e.Code, e.Class)
	}
	return facts
}

func TestBothFormsOfEveryCallReturnTheSameError(t *testing.T) {
	faults := map[string]fakekv.Action{
		"busy":   {Error: code.Busy.String()},
		"denied": {Error: code.ACLDeny.String()},
		"lost":   {Error: code.Timeout.String()},
		"silent": {Silence: true},
	}
	forEachAsyncCall(t, func(t *testing.T, s *sim, call publicCall) {
		for name, fault := range faults {
			for answered := range 2 { // requests before the fault
				var facts []string
				for _, form := range []publicCall{call.blocking(), call} {
					s.putSample()
					rules := []*fakekv.Rule{s.Script(fakekv.Match{}, 0, fault)}
					if answered > 0 {
						rules = append(rules, s.Script(fakekv.Match{}, answered, fakekv.Action{}))
					}
					facts = append(facts, factsOf(errorOf(t.Context(), form.start(t.Context(), s.tab))))
					for _, rule := range rules {
						rule.Remove()
					}
				}
				if answered == 0 || call.handle != "Ordered" { // whose first form has changed the table
					assert.Equal(t, facts[0], facts[1], "%s after %d requests", name, answered)
				}
			}
		}
	}, noRetries)
}

func TestBlockPacesEveryCall(t *testing.T) {
	skip.IfShort(t)
	const limit = 2
	forEachAsyncCall(t, func(t *testing.T, s *sim, call publicCall) {
		s.Script(fakekv.Match{}, 0, fakekv.Action{Delay: 50 * time.Millisecond})
		ctx, idle := t.Context(), runtime.NumGoroutine()
		var started [][]reflect.Value
		for range 100 {
			started = append(started, call.start(ctx, s.tab))
			require.Less(t, runtime.NumGoroutine()-idle, 60)
		}
		for _, results := range started {
			err := errorOf(ctx, results)
			require.False(t, os.IsTimeout(err) || errors.Is(err, client.ErrOverloaded), "%v", err)
		}
	}, client.WithMaxInFlight(limit, 1<<20, client.Block),
		client.WithTimeouts(client.Timeouts{Read: time.Second, Write: time.Second}))
}

func TestPackageOSRecognisesTheTimeoutOfEveryCall(t *testing.T) {
	skip.IfShort(t)
	receivers := map[string]func(*client.Table) any{
		"Client":         func(t *client.Table) any { return t.Client() },
		"Admin":          func(t *client.Table) any { return admin.New(t.Client()) },
		"toolapi.Client": func(t *client.Table) any { return toolapi.Of(t.Client()) },
		"toolapi.Table":  func(t *client.Table) any { return toolapi.Of(t) },
		"Scanner":        func(t *client.Table) any { return t.Scan(b("h"), client.Range{}, client.ScanOptions{}) },
	}
	for handle, receiver := range handles {
		receivers[handle] = receiver
	}
	simulate(t, func(t *testing.T, s *sim) {
		s.OrderedSteps("ordered")
		timeouts := 0
		for handle, receiver := range receivers {
			for _, call := range callsOf(handle, receiver(s.tab)) {
				for _, silent := range []fakekv.Match{{}, {Table: "temp"}, {Table: "ordered"}} {
					tab := s.open(t)
					rule := s.Script(silent, 0, fakekv.Action{Silence: true})
					ctx := within(t, 300*time.Millisecond)
					var err error
					assert.NotPanics(t, func() { err = errorOf(ctx, invoke(ctx, receiver(tab), call.method)) }, call)
					if ctx.Err() != nil && err != nil {
						timeouts++
						assert.True(t, os.IsTimeout(err), "%v: %T: %v", call, err, err)
					}
					rule.Remove()
					require.NoError(t, tab.Client().Close())
				}
			}
		}
		require.Greater(t, timeouts, 250)

		s.Script(fakekv.Match{}, 0, fakekv.Action{Silence: true})
		ctx, c := t.Context(), s.tab.Client()
		read := func() *number { return s.tab.SortKeyCountAsync(ctx, b("h")) }
		both := errOf(client.GatherFirst(read(), read()).Wait(ctx))
		assert.True(t, os.IsTimeout(both), "%v", both)
		assert.Implements(t, (*interface{ Unwrap() []error })(nil), both)
		message := sampleOf(reflect.TypeFor[frame.Message](), "").Interface().(frame.Message)
		assert.True(t, os.IsTimeout(toolapi.Of(c).NodeCall(ctx, s.Node(0).Addr(), "RPC_ANY", message, message)))
		read()
		assert.True(t, os.IsTimeout(c.Drain(within(t, time.Second))))
	})
}

// A call is a write if it gives an unknown outcome to a chain in which it has succeeded.
func (s *sim) isWrite(t *testing.T, call publicCall) bool {
	ctx := t.Context()
	err := errOf(client.AsyncOn(ctx, s.tab.Client(), func(ctx context.Context) (int, error) {
		_ = errorOf(ctx, call.start(ctx, s.tab))
		return 0, context.DeadlineExceeded
	}).Wait(ctx))
	return client.IsUnknownOutcome(err)
}

func TestEveryWriteOutlivesTheFunctionThatIssuedIt(t *testing.T) {
	skip.IfShort(t)
	writes := 0
	forEachAsyncCall(t, func(t *testing.T, s *sim, call publicCall) {
		if !s.isWrite(t, call) {
			return
		}
		writes++
		s.Script(fakekv.Match{}, 0, fakekv.Action{Delay: time.Millisecond})
		for _, result := range []error{errApplication, nil} {
			s.putSample()
			var issued []reflect.Value
			ctx, c := t.Context(), s.tab.Client()
			<-client.AsyncOn(ctx, c, func(ctx context.Context) (int, error) {
				issued = call.start(client.WithMaxAge(ctx, 0), s.tab)
				return 0, result
			}).Done()
			if result == nil {
				require.NoError(t, c.Drain(ctx))
			}
			err := errorOf(ctx, issued)
			if result != nil && call.method == "BatchDelIfAsync" { // a delete that it has begun gets a grace
				time.Sleep(time.Second)
				continue
			}
			require.Equal(t, result != nil, errors.Is(err, context.Canceled), "%v", err)
			require.NotErrorIs(t, err, client.ErrClosed)
			time.Sleep(time.Second)
		}
	})
	require.Greater(t, writes, 30)
}
