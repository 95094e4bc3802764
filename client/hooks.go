package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Level of a log line.
type Level int8

// Levels by consequence: Debug is for finding bugs, Info is rare, Warn may heal by
// itself.
const (
	LevelDebug Level = iota
	LevelInfo
	LevelWarn
)

// Logger receives the few lines a client writes: connections, routing, breakers,
// panics in callbacks, and the failures that an UnhandledHook gets.
// fields alternate names and values. It must not block. SlogLogger adapts a *slog.Logger.
type Logger interface {
	Log(level Level, message string, fields ...any)
}

// A Hook is told what happens inside the client; it implements any of the
// interfaces below. Hooks run on the client's own goroutines and must not block.
type Hook any

// CallHook is told about every finished call: the place for latency metrics.
type CallHook interface{ OnCall(CallEvent) }

// CallEvent describes a finished call.
type CallEvent struct {
	Op        string
	Table     string
	Partition int32  // -1 if it was never placed
	Node      string // the last server tried
	Attempts  int
	Start     time.Time
	Duration  time.Duration
	Index     int64 // raft log index of a write; 0 if the server did not say
	Err       error // nil or *Error; status errors such as ErrNotFound are not included
}

// TraceHook is asked at the start of every call on records, with the caller's context. It
// returns nil for one that is not to be traced. A client has one at most; package otelhook
// has that for OpenTelemetry.
type TraceHook interface {
	StartSpan(ctx context.Context, op, table string) *Span
}

// Span is a call that is traced. The server is told its ids.
type Span struct {
	TraceID [16]byte
	SpanID  [8]byte
	End     func(CallEvent) // called once
}

func (s *Span) parent() *frame.TraceParent {
	return (*frame.TraceParent)(slices.Concat(s.TraceID[:], s.SpanID[:]))
}

// RetryHook is told when a call is to be sent again.
//
// OnRetry runs with the call's lock held, so it must not cancel that call's Deferred.
type RetryHook interface{ OnRetry(RetryEvent) }

// RetryEvent describes a retry.
type RetryEvent struct {
	Op        string
	Table     string
	Partition int32
	Node      string
	Code      code.Code // code.OK if no server refused
	Err       error
	Attempt   int // the one that failed, from 1
	Delay     time.Duration
}

// HedgeHook is told when a read is sent to a second server.
type HedgeHook interface {
	OnHedge(table string, partition int32, node string)
}

// ConnHook is told about connections. A failed dial has err set.
type ConnHook interface {
	OnConnect(node string, took time.Duration, err error)
	OnDisconnect(node string, err error)
}

// BreakerHook is told when a server begins to be avoided and when that ends.
type BreakerHook interface{ OnBreaker(node string, open bool) }

// RouteHook is told about every refresh of a table's routing.
type RouteHook interface {
	OnRoute(table string, took time.Duration, err error)
}

// UnhandledHook is told about the error of a Deferred that no errback has handled and nobody has read. That is certain
// only once the Deferred is unreachable, so the report comes after a garbage collection, or from Drain or Close.
// Then, Chain and the gathering functions take an error over from the Deferreds for which they wait.
// A read that finds no record, and the end of a scan, are not reported.
type UnhandledHook interface{ OnUnhandled(err error) }

// hooks sorts the hooks by kind once, so that a call pays for those it has.
type hooks struct {
	log     Logger
	trace   TraceHook
	call    []CallHook
	retry   []RetryHook
	hedge   []HedgeHook
	conn    []ConnHook
	breaker []BreakerHook
	route   []RouteHook

	unhandled []UnhandledHook
	ignored   []Hook // these implement no hook interface

	alerts *alertBudget
}

func (h *hooks) add(hook Hook) {
	trace, traces := hook.(TraceHook)
	if traces {
		h.trace = trace
	}
	kinds := []bool{
		traces, collect(&h.call, hook), collect(&h.retry, hook), collect(&h.hedge, hook), collect(&h.conn, hook),
		collect(&h.breaker, hook), collect(&h.route, hook), collect(&h.unhandled, hook),
	}
	if hook != nil && !slices.Contains(kinds, true) {
		h.ignored = append(h.ignored, hook)
	}
}

// collect adds a hook to a list if it is of that kind, and reports whether it is.
func collect[H any](list *[]H, hook Hook) bool {
	h, ok := hook.(H)
	if ok {
		*list = append(*list, h)
	}
	return ok
}

// warnOfIgnored reports the values that implement no hook, which is a mistake in the program.
func (h *hooks) warnOfIgnored() {
	for _, hook := range h.ignored {
		h.alert("client.WithHooks ignores a value that implements no hook interface; "+
			"check its method signatures, and whether they need a pointer", "type", fmt.Sprintf("%T", hook))
	}
}

// maxAlerts is the number of messages per minute that a client without a Logger writes to slog.Default.
const maxAlerts = 10

type alertBudget struct {
	mu    sync.Mutex
	since time.Time
	used  int
}

func (b *alertBudget) take() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.since) >= time.Minute {
		b.since, b.used = time.Now(), 0
	}
	b.used++
	return b.used <= maxAlerts
}

// alert logs a failure that the program would otherwise not notice. Without a Logger, it goes to slog.Default.
func (h *hooks) alert(message string, fields ...any) {
	switch {
	case h.log != nil:
		logTo(h.log, LevelWarn, message, fields)
	case h.alerts.take():
		logTo(SlogLogger(nil), LevelWarn, message, fields)
	}
}

func (h *hooks) logf(l Level, message string, fields ...any) {
	if h.log != nil {
		logTo(h.log, l, message, fields)
	}
}

func (h *hooks) onConnect(node string, took time.Duration, err error) {
	if err != nil {
		h.logf(LevelWarn, "cannot connect", "node", node, "error", err)
	} else {
		h.logf(LevelDebug, "connected", "node", node, "took", took)
	}
	for _, x := range h.conn {
		x.OnConnect(node, took, err)
	}
}

func (h *hooks) onDisconnect(node string, err error) {
	if errors.Is(err, ErrClosed) {
		h.logf(LevelInfo, "connection closed", "node", node)
	} else {
		h.logf(LevelInfo, "connection closed", "node", node, "error", err)
	}
	for _, x := range h.conn {
		x.OnDisconnect(node, err)
	}
}

func (h *hooks) onBreaker(node string, open bool) {
	h.logf(LevelWarn, "circuit breaker changed state", "node", node, "open", open)
	for _, x := range h.breaker {
		x.OnBreaker(node, open)
	}
}

func (h *hooks) onRoute(table string, took time.Duration, err error) {
	h.logf(LevelDebug, "routing refreshed", "table", table, "took", took, "error", err)
	for _, x := range h.route {
		x.OnRoute(table, took, err)
	}
}
