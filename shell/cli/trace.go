package cli

import (
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// trace is a client hook that logs the client's activity for --trace: routing, connections, retries and
// replies. It cannot show what happens inside a server.
type trace struct {
	mu    sync.Mutex
	out   *render.Printer // nil = off
	begin time.Time
}

// to starts tracing to out, or stops tracing if out is nil.
func (t *trace) to(out *render.Printer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.out, t.begin = out, time.Now()
}

func (t *trace) isOn() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.out != nil
}

func (t *trace) say(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out != nil {
		fmt.Fprintf(t.out.Err, "trace: %8.1f ms  %s\n", float64(time.Since(t.begin).Microseconds())/1000, render.SafeText(fmt.Sprintf(format, args...)))
	}
}

func outcome(err error) string {
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

// OnRoute logs a lookup of a table's routing information on the meta servers.
func (t *trace) OnRoute(table string, took time.Duration, err error) {
	t.say("route    %s from the meta servers, %.1f ms%s", table, float64(took.Microseconds())/1000, outcome(err))
}

// OnConnect logs a connection attempt.
func (t *trace) OnConnect(node string, took time.Duration, err error) {
	t.say("connect  %s, %.1f ms%s", node, float64(took.Microseconds())/1000, outcome(err))
}

// OnDisconnect logs a lost connection.
func (t *trace) OnDisconnect(node string, err error) { t.say("lost     %s%s", node, outcome(err)) }

// OnRetry logs a failed attempt that will be retried.
func (t *trace) OnRetry(e client.RetryEvent) {
	t.say("retry    %s of partition %d on %s in %v, after try %d%s", e.Op, e.Partition, e.Node, e.Delay.Round(time.Millisecond), e.Attempt, outcome(e.Err))
}

// OnCall logs a completed call.
func (t *trace) OnCall(e client.CallEvent) {
	if !t.isOn() { // formatting would slow down bulk commands
		return
	}
	index := ""
	if e.Index > 0 {
		index = fmt.Sprintf(", log index %d", e.Index)
	}
	t.say("reply    %s of %s/%d on %s, %.1f ms, tries: %d%s%s", e.Op, e.Table, e.Partition, e.Node,
		float64(e.Duration.Microseconds())/1000, e.Attempts, index, outcome(e.Err))
}
