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

// The Python client does not detect a closed connection, and keeps its cached routes until five requests have
// timed out. A stopping server therefore first transfers its leaderships and keeps forwarding requests. It
// exits only after such clients have received the error that makes them refresh their routes, and have had
// time to do so.
const (
	// clientMemory is how recently a client that caches routes must have sent a request for the server to delay
	// its shutdown.
	clientMemory = 30 * time.Second
	// tellTime is how long a stopping server waits for a request that it can reject to trigger a route refresh.
	tellTime = 2 * time.Second
	// refreshTime is how long the Python client needs to refresh its routes after an error. It checks every two
	// seconds.
	refreshTime = 2500 * time.Millisecond
)

// departure tracks the clients that a server must redirect before it stops.
type departure struct {
	seen    atomic.Int64 // time of the last request from a client that caches routes, in Unix seconds
	told    atomic.Int64 // time of the last error sent to trigger a route refresh, in Unix nanoseconds
	leaving atomic.Bool
}

// keepsRoutes reports whether req comes from the Pegasus client for Go, Python or Node, which keep using
// stale routes. The Java and C++ clients and Arion's own client switch to a new leader immediately.
func keepsRoutes(req *rpc.Request) bool { return !req.Reroutes && req.Proto == frame.ProtoTHFT0 }

// note records the time of a request from a client that caches routes. It writes at most once per second,
// because all connections share the same atomic variable.
func (d *departure) note(req *rpc.Request, now time.Time) {
	if sec := now.Unix(); keepsRoutes(req) && d.seen.Load() != sec {
		d.seen.Store(sec)
	}
}

// triggerRouteRefresh handles a request that was rejected because leadership has moved. If it is time for the
// client to refresh its routes, triggerRouteRefresh replies with ERR_OBJECT_NOT_FOUND, which causes the refresh,
// and returns true. A scan request gets this error only if the server is stopping. The scan keeps its position,
// so the client can retry the request.
func (c *recordRequest) triggerRouteRefresh(refusal error) bool {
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

// HasRoutedClients reports whether any client that caches its routes has sent a request recently.
func (s *Records) HasRoutedClients() bool {
	return time.Since(time.Unix(s.departure.seen.Load(), 0)) < clientMemory
}

// SendClientsAway marks the server as stopping, and waits until active clients have had time to switch to the
// new leaders. This takes at most six seconds. The server must already have transferred its leaderships, and
// must keep serving during the call.
func (s *Records) SendClientsAway(ctx context.Context) {
	s.departure.leaving.Store(true)
	wait.Sleep(ctx, settleTime+tellTime)
	wait.Sleep(ctx, time.Until(time.Unix(0, s.departure.told.Load()).Add(refreshTime)))
}
