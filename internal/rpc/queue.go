package rpc

import "github.com/arionkv/arion/idl/pegasus/code"

// maxQueue is the number of queued requests at which the connection stops being read. They run one
// at a time, so a longer queue would only add latency.
const maxQueue = 64

// queued is work left for a request.
type queued struct {
	r    *Request
	work func()
}

// Queue schedules work, which must end the request. The queued work of a connection runs in order
// on one goroutine, and pauses while the peer has too much unread output. Use it for large replies,
// so that a slow reader delays only itself. work also runs if the connection has closed; it can
// check Overdrawn to skip building the reply.
func (r *Request) Queue(work func()) {
	r.conn.mu.Lock()
	defer r.conn.mu.Unlock()
	r.conn.queue = append(r.conn.queue, queued{r, work})
	r.conn.goOnLocked()
}

// goOnLocked sees to it that the queue is worked off while the peer reads. Without a
// peer it is quick: see Overdrawn.
func (c *conn) goOnLocked() {
	if !c.queueing && c.mayGoOnLocked() {
		c.queueing = true
		go c.workOff()
	}
}

func (c *conn) mayGoOnLocked() bool {
	return len(c.queue) > 0 && (c.closed || c.readsLocked())
}

// workOff runs queued work without c.mu. When the peer falls behind, it exits instead of
// waiting, and freeLocked or abortLocked starts another.
func (c *conn) workOff() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.mayGoOnLocked() {
		next := c.queue[0]
		c.queue[0] = queued{}
		c.queue = c.queue[1:]
		c.notifyLocked()
		c.mu.Unlock()
		c.run(next.r, next.work)
		c.mu.Lock()
	}
	c.queueing = false
	c.notifyLocked()
}

// readsLocked says that the peer has read enough of its replies to get more.
func (c *conn) readsLocked() bool {
	return c.pendingLocked() < c.srv.opts.maxPendingOut && !c.overdrawn.Load()
}

// run does work for r. If it panics before r has ended, r fails.
func (c *conn) run(r *Request, work func()) {
	defer r.Rescue()
	work()
}

// Rescue recovers from a handler's panic and fails r if it is still unanswered. A handler that goes on
// in another goroutine must defer it there, directly.
func (r *Request) Rescue() {
	if v := recover(); v != nil {
		r.conn.srv.panicked(r.route.name, v)
		if !r.ended.Load() {
			r.Fail(code.Unknown)
		}
	}
}
