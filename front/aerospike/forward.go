package aerospike

import (
	"cmp"
	"context"
	"errors"
	"time"

	weighted "golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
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
	if c.txn != nil {
		c.refusal = s.forwardStep(c, until)
	} else {
		c.refusal = s.hop(c.gateRequest(), until, c)
	}
}

// forwardStep is like hop for a command of a transaction. If the command is bound to a table that has lost its name,
// it gets the same answer as if the monitor were missing.
func (s *session) forwardStep(c *command, until time.Time) error {
	call := s.callFor(c.gateRequest(), until, c)
	defer call.Release()
	call.OnlyTable(cmp.Or(c.txn.table, s.pinned))
	err := s.front.forward(context.Background(), call)
	switch {
	case err == nil:
		c.txn.reached = call.TableID()
	case route.IsReplaced(err) && s.pinned == 0:
		c.refuse(txn.Expired)
	}
	return err
}

// hop has the router forward a request to the table that the client has named.
func (s *session) hop(r gate.Request, until time.Time, c gate.Caller) error {
	r.Table = 0
	call := s.callFor(r, until, c)
	defer call.Release()
	call.OnlyTable(s.pinned)
	return s.front.forward(context.Background(), call)
}

func (s *session) callFor(r gate.Request, until time.Time, c gate.Caller) *route.Call {
	call := s.front.o.Router.CallFor(r, c)
	call.Until, call.Stopped = until, s.stopping.Load
	return call
}
