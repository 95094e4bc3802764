package pegasus

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
)

// Python's client does not notice that a connection has closed, and keeps its routes until five requests
// have timed out. So a server that is about to stop first gives up its leaders and goes on forwarding,
// until such clients have had the one refusal that makes them fetch routes, and have done so.
const (
	// clientMemory is how recent the last request of such a client must be for a server to wait.
	clientMemory = 30 * time.Second
	// tellTime is for how long a server waits for a first request to refuse.
	tellTime = 2 * time.Second
	// refreshTime is how long Python's client takes to act on a refusal: it looks every two seconds.
	refreshTime = 2500 * time.Millisecond
)

// departure is what a server knows of the clients that it must send away before it stops.
type departure struct {
	seen    atomic.Int64 // last request of a client that keeps its routes, in Unix seconds
	told    atomic.Int64 // last refusal that makes one fetch routes, in Unix nanoseconds
	leaving atomic.Bool
}

// keepsRoutes reports whether a request is of the clients for Go, Python or Node. Those for Java and C++,
// and Arion's own, go to a new leader at once.
func keepsRoutes(req *rpc.Request) bool { return !req.Reroutes && req.Proto == frame.ProtoTHFT0 }

// note records a request. It writes once a second, since all connections share the word.
func (d *departure) note(req *rpc.Request, now time.Time) {
	if sec := now.Unix(); keepsRoutes(req) && d.seen.Load() != sec {
		d.seen.Store(sec)
	}
}

// tellOfMove answers a refused request with the error that makes its client fetch routes, if that is due
// because leadership has moved away, and reports whether it did. A scan is broken off for it only if the
// server is leaving. It then keeps its place, so that the client can ask again.
func (c *recordRequest) tellOfMove(refusal error) bool {
	d := &c.records.departure
	if !keepsRoutes(c.Request) || c.kind.wide && !d.leaving.Load() {
		return false
	}
	move, ok := c.records.router.Moved(c.request(), refusal)
	if !ok || c.Connected().After(move.At) || time.Since(move.At) < settleTime || !c.Due(c.AppID, remindEvery) {
		return false
	}
	d.told.Store(time.Now().UnixNano())
	c.Fail(code.ObjectNotFound)
	return true
}

// HasRoutedClients reports whether clients that keep their routes have been here lately.
func (s *Records) HasRoutedClients() bool {
	return time.Since(time.Unix(s.departure.seen.Load(), 0)) < clientMemory
}

// SendClientsAway returns once busy clients have had time to turn to the new leaders, after six seconds at
// most. The server must have given up its leaders, and must go on serving meanwhile.
func (s *Records) SendClientsAway(ctx context.Context) {
	s.departure.leaving.Store(true)
	wait.Sleep(ctx, settleTime+tellTime)
	wait.Sleep(ctx, time.Until(time.Unix(0, s.departure.told.Load()).Add(refreshTime)))
}
