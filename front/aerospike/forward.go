package aerospike

import (
	"context"
	"errors"
	"time"

	weighted "golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

// forwardBytes bounds the writes of one batch that are on their way to other servers. All at once they could
// be hundreds of times what the client sent, since rows that repeat another are written out.
const forwardBytes = 4 << 20

// unreached reports whether a request has changed nothing because no leader has taken it.
func unreached(err error) bool { return gate.Elsewhere(err) || errors.Is(err, route.ErrNoReply) }

// repeat has the router repeat a step of several requests, until it is done or the time is up.
func (s *session) repeat(until time.Time, step func() (done bool)) bool {
	return route.Repeat(func() time.Time { return until }, s.stopping.Load, step)
}

// forward has the router run commands at the leaders of their shards. Each then has an answer or a refusal.
// The router keeps no order, so the commands on one record go one after the other.
func (s *session) forward(commands []*command, until time.Time) {
	byRecord := map[string][]*command{}
	for _, c := range commands {
		byRecord[string(c.digest)] = append(byRecord[string(c.digest)], c)
	}
	room := weighted.NewWeighted(forwardBytes)
	for _, queue := range byRecord {
		s.running.Go(func() {
			defer panics.Contain("aerospike", nil)
			for _, c := range queue {
				size := int64(min(len(c.request.Fields)+len(c.write.Ops)+len(c.write.Filter), forwardBytes))
				_ = room.Acquire(context.Background(), size) // fails with its context only
				s.forwardCommand(c, size, until)
				room.Release(size)
			}
		})
	}
	s.running.Wait()
}

func (s *session) forwardCommand(c *command, size int64, until time.Time) {
	cost := 2 * size // it is encoded, and then copied into a frame
	if !s.front.budget.TryAcquire(s.owed.Load(), cost, true) {
		c.refusal = kv.ErrBusy
		return
	}
	defer s.front.budget.Add(-cost)
	c.refusal = s.hop(c.gateRequest(), until, c)
}

// hop has the router forward a request to the table that the client has named.
func (s *session) hop(r gate.Request, until time.Time, c gate.Caller) error {
	r.Table = 0
	call := s.front.o.Router.CallFor(r, c)
	defer call.Release()
	call.OnlyTable(s.pinned)
	call.Until, call.Stopped = until, s.stopping.Load
	return s.front.forward(context.Background(), call)
}
