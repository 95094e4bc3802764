package client_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/fakekv"
)

// journal is every kind of hook and a logger. It keeps what it is told as lines.
type journal struct {
	mu    sync.Mutex
	lines []string
	calls []client.CallEvent
}

func (j *journal) note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

// take returns the lines since its last call, once the client has come to rest.
func (j *journal) take() (lines []string) {
	synctest.Wait()
	j.mu.Lock()
	defer j.mu.Unlock()
	lines, j.lines = j.lines, nil
	return lines
}

func (j *journal) OnConnect(node string, _ time.Duration, err error) {
	j.note("connect %s %v", node, err == nil)
}
func (j *journal) OnDisconnect(node string, _ error) { j.note("disconnect %s", node) }
func (j *journal) OnBreaker(node string, open bool)  { j.note("breaker %s %v", node, open) }
func (j *journal) OnRoute(table string, _ time.Duration, err error) {
	j.note("route %s %v", table, err == nil)
}
func (j *journal) OnRetry(e client.RetryEvent) {
	j.note("retry %d at %s: %v", e.Attempt, e.Node, e.Code)
}
func (j *journal) Log(l client.Level, message string, _ ...any) { j.note("log %d %s", l, message) }

func (j *journal) OnCall(e client.CallEvent) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.calls = append(j.calls, e)
}

func TestHooksTellOfAnOutage(t *testing.T) {
	var j journal
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		node := s.Node(0).Addr()
		set := func() error { return s.tab.Set(t.Context(), b("h"), nil, nil) }
		require.NoError(t, set())
		require.Subset(t, j.take(), []string{"route temp true", "connect " + node + " true"})
		require.NoError(t, set())
		require.Empty(t, j.take(), "never a line per call")

		s.Script(anyDataCall, 1, fakekv.Action{Disconnect: true})
		s.refuse("PUT", 1, code.Busy)
		require.NoError(t, set())
		require.Subset(t, j.take(), []string{"retry 1 at " + node + ": ERR_BUSY", "disconnect " + node, "retry 2 at " + node + ": ERR_OK"})

		s.Node(0).Stop()
		require.Error(t, set())
		require.Subset(t, j.take(), []string{"connect " + node + " false", "breaker " + node + " true", fmt.Sprint("log ", client.LevelWarn, " cannot connect")})
		require.NoError(t, s.Node(0).Start())
		require.NoError(t, set())
		require.Contains(t, j.take(), "breaker "+node+" false")
	}, client.WithHooks(&j), client.WithLogger(&j))
}

func TestEachHookSeesEachCallOnce(t *testing.T) {
	var first, second journal
	simulate(t, func(t *testing.T, s *sim) {
		start := time.Now()
		s.Script(anyDataCall, 1, fakekv.Action{Delay: 30 * time.Millisecond, Error: "ERR_DISK_INSUFFICIENT"})
		failure := s.tab.Del(t.Context(), b("h"), nil)
		require.ErrorIs(t, errOf(s.tab.Get(t.Context(), b("h"), nil)), client.ErrNotFound)
		require.Error(t, s.tab.Client().Table("none").Del(t.Context(), b("h"), nil))

		require.Len(t, first.calls, 3)
		require.Equal(t, first.calls, second.calls)
		refused, missing, unplaced := first.calls[0], first.calls[1], first.calls[2]
		require.Equal(t, []any{"del", "temp", failure, 30 * time.Millisecond}, []any{refused.Op, refused.Table, refused.Err, refused.Duration})
		require.True(t, start.Equal(refused.Start))
		require.True(t, missing.Err == nil, "a missing record is no failure, and a nil *Error is not nil")
		require.Equal(t, []any{int32(-1), "", 0}, []any{unplaced.Partition, unplaced.Node, unplaced.Attempts})
	}, client.WithHooks(&first), client.WithHooks(&second))
}

// setTracer traces the calls of Set, all with the same IDs, and no others.
type setTracer chan client.CallEvent

func (ended setTracer) StartSpan(_ context.Context, op, _ string) *client.Span {
	if op != "set" {
		return nil
	}
	return &client.Span{
		TraceID: [16]byte(b("the trace's id..")), SpanID: [8]byte(b("span id.")),
		End: func(e client.CallEvent) { ended <- e },
	}
}

// spanCounter counts the requests on a connection that carry the IDs of setTracer.
type spanCounter struct {
	net.Conn
	seen *atomic.Int64
}

func (c spanCounter) Write(p []byte) (int, error) {
	c.seen.Add(int64(bytes.Count(p, b("the trace's id..span id."))))
	return c.Conn.Write(p)
}

// A server attaches its spans to the IDs in the request, so each attempt must have them. Request
// buffers are reused, and the next call must not inherit them.
func TestEachAttemptOfATracedCallCarriesItsSpan(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var seen atomic.Int64
		ended := make(setTracer, 4)
		tab := s.open(t, client.WithHooks(ended), client.WithDialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			nc, err := s.net.Dial(ctx, network, addr)
			return spanCounter{nc, &seen}, err
		}))
		s.refuse("PUT", 2, code.Busy)

		require.NoError(t, tab.Set(t.Context(), b("h"), nil, b("v")))
		require.Equal(t, b("v"), must(tab.Get(t.Context(), b("h"), nil)))

		require.EqualValues(t, 3, seen.Load())
		require.Len(t, ended, 1)
	})
}

// A span that is never ended is never exported, and the failed calls are the interesting ones.
func TestSpanEndsAlsoIfNothingWasSent(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ended := make(setTracer, 1)
		c := s.open(t, client.WithHooks(ended)).Client()

		require.Error(t, c.Table("none").Set(t.Context(), b("h"), nil, nil))
		require.ErrorIs(t, (<-ended).Err, client.ErrTableNotFound)

		require.NoError(t, c.Close())
		require.Error(t, c.Table("temp").Set(t.Context(), b("h"), nil, nil))
		require.ErrorIs(t, (<-ended).Err, client.ErrClosed)
	})
}
