package service

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/events"
	"github.com/arionkv/arion/meta/raft"
)

// An admin RPC passes through these functions:
//
//	accept   decodes it, checks the caller's rights, and starts a goroutine
//	answer   lets a routing query fall back to local knowledge
//	run      retries until a leader has answered or the timeout expires
//	forward  sends it to the leader, where it enters accept with mayForward false
//
// Whatever depends on the client (rights, auditing, hidden tables, the form of addresses) is done
// by the server that the client called. The leader trusts a forwarded request.

const (
	// readTimeout bounds a read-only request. It is half of the shell's timeout and leaves time for
	// an election.
	readTimeout = 5 * time.Second
	// routeTimeout is how long a routing query waits for the leader before it is answered from
	// local state. It is short because the client keeps using its stale routes meanwhile, and some
	// clients query again only after five more timeouts.
	routeTimeout = 500 * time.Millisecond
	// writeTimeout bounds a change that is done once it is committed and the nodes know.
	writeTimeout = 8 * time.Second
	// createTimeout bounds the wait for a new table to serve. Clients give up at about 10 s and poll.
	createTimeout = 20 * time.Second
	// forwardPause spaces attempts to reach a leader that does not answer or does not lead.
	forwardPause = 50 * time.Millisecond
	// forwarded is the suffix of the name under which metas pass requests on.
	forwarded = "_FWD"
)

// request and response are pointers to generated structs.
type request[Q any] interface {
	*Q
	frame.Message
}

type response[R any] interface {
	*R
	frame.Message
	GetErr() *base.ErrorCode
}

// method is one RPC of the meta service.
type method[Q, R any] struct {
	name    string
	timeout time.Duration
	writes  bool // must not be sent again when its outcome is unknown
	// serve runs on the leader. raft.ErrNotLeader means that this server turned out not to lead and nothing was changed.
	serve func(ctx context.Context, q *Q) (*R, error)
	// fail builds the RPC's reply for an error code. Some reply types have no field for the hint.
	fail func(c code.Code, hint string) *R
}

// register enters an RPC under its name and under the one for requests passed on by other metas.
func register[Q, R any, PQ request[Q], PR response[R]](s *Service, mux *rpc.Mux, name string, timeout time.Duration, writes bool,
	serve func(context.Context, *Q) (*R, error), fail func(code.Code, string) *R,
) {
	c := method[Q, R]{name, timeout, writes, serve, fail}
	mux.Handle(c.name, func(req *rpc.Request) { accept[Q, R, PQ, PR](s, c, req, true) })
	mux.Handle(c.name+forwarded, func(req *rpc.Request) { accept[Q, R, PQ, PR](s, c, req, false) })
}

// accept admits a request and serves it on a new goroutine. It decodes first, on the connection's
// goroutine, because the request's bytes are only borrowed. mayForward is true for a request from a
// client and false for one forwarded by another meta server.
func accept[Q, R any, PQ request[Q], PR response[R]](s *Service, c method[Q, R], req *rpc.Request, mayForward bool) {
	q := PQ(new(Q))
	if !req.DecodeOrFail(q) {
		return
	}
	if readsHostPorts(q) {
		req.KnowsHostPorts()
	}
	takeOwnIDs(s.o.Group.State, q)
	reply := func(r *R) {
		if mayForward {
			s.audit(req, c.name, q, PR(r).GetErr().Code())
			s.hideTables(req.Who(), PR(r))
			shiftRoutes(PR(r), req.PortOffset())
		}
		if mayForward && !req.Reroutes {
			showRouteIDs(s.o.Group.State, PR(r))
		}
		if mayForward && !req.HostPorts() {
			stripHostPorts(PR(r))
		}
		req.Reply(PR(r))
	}
	if mayForward { // else another meta server has asked
		if err := s.refusal(req.Who(), auth.Calls[c.name], q); err != nil {
			reply(c.fail(s.denial(), err.Error()))
			return
		}
	}
	if !s.begin() {
		reply(c.fail(code.Busy, "the meta server has too much to do"))
		return
	}
	actor := s.actorOf(req)
	if !mayForward {
		actor = forwardedActor(req)
	}
	go func() {
		defer s.end()
		ctx, cancel := context.WithTimeout(events.WithActor(s.ctx, actor), c.timeout)
		defer cancel()
		reply(answer[Q, R, PQ, PR](ctx, s, c, q, mayForward))
	}()
}

// answer returns the leader's reply. A routing query that gets none within routeTimeout is answered
// from local state if possible (see hearsay), and otherwise keeps waiting.
func answer[Q, R any, PQ request[Q], PR response[R]](ctx context.Context, s *Service, c method[Q, R], q *Q, mayForward bool) *R {
	if known := s.hearsay(PQ(q)); known != nil && mayForward {
		early, cancel := context.WithTimeout(ctx, routeTimeout)
		defer cancel()
		r := run[Q, R, PQ, PR](early, s, c, q, mayForward)
		if early.Err() == nil {
			return r
		}
		if r, ok := known().(PR); ok {
			return r
		}
	}
	return run[Q, R, PQ, PR](ctx, s, c, q, mayForward)
}

// run serves a request here if this server leads, and forwards it otherwise. It tries again when
// leadership changes, but only after an attempt that is known to have changed nothing. It always
// returns a reply.
func run[Q, R any, PQ request[Q], PR response[R]](ctx context.Context, s *Service, c method[Q, R], q *Q, mayForward bool) *R {
	for {
		changed := s.o.Group.Changed()
		addr, self := s.leaderAddress()
		switch {
		case s.o.Group.Removed(): // it will never know who leads; others do
			return c.fail(code.ServiceNotActive, "this meta server has no part in the group: see its log")
		case self:
			r, err := c.serve(ctx, q)
			if err == nil {
				return r
			}
			if !errors.Is(err, raft.ErrNotLeader) {
				return failure(s, c, err)
			}
		case !mayForward:
			return c.fail(code.ForwardToOthers, "")
		case addr != "":
			r, final := forward[Q, R, PQ, PR](ctx, s, c, addr, q)
			if final {
				return r
			}
		}
		if !pause(ctx, changed) {
			return unserved(s, c)
		}
	}
}

// forward sends a request to the leader at addr. The boolean is true if the reply is final, and
// false if the caller may try again. A read can always be retried. A write is retried only if it
// certainly was not executed; otherwise the client is told that its outcome is unknown.
func forward[Q, R any, PQ request[Q], PR response[R]](ctx context.Context, s *Service, c method[Q, R], addr string, q *Q) (*R, bool) {
	r := PR(new(R))
	err := s.o.Caller.Call(ctx, addr, c.name+forwarded, attribute(ctx, PQ(q)), r)
	switch {
	case err == nil && r.GetErr().Code() == code.ForwardToOthers:
		return nil, false
	case err == nil:
		return r, true
	case errors.Is(err, rpc.ErrUnreachable) || !c.writes || code.Of(err) == code.Busy:
		return nil, false
	}
	return c.fail(code.Timeout, "the leading meta server did not answer: whether this took effect is unknown"), true
}

// unserved builds the reply to a request that ran out of time without reaching a leader. A write is
// certain not to have been executed, and both codes tell the client to try another server.
func unserved[Q, R any](s *Service, c method[Q, R]) *R {
	if addr, self := s.leaderAddress(); addr != "" && !self {
		return c.fail(code.ForwardToOthers, "the leading meta server "+addr+" cannot be reached from here")
	}
	return c.fail(code.ServiceNotActive, "no meta server leads")
}

// failure turns a handler's error into a reply. Anything that may leave a write's outcome open
// becomes ERR_TIMEOUT.
func failure[Q, R any](s *Service, c method[Q, R], err error) *R {
	var known *code.Error
	switch {
	case errors.As(err, &known):
		return c.fail(known.Code, known.Hint)
	case errors.Is(err, context.DeadlineExceeded):
		return c.fail(code.Timeout, "not finished in time")
	case errors.Is(err, context.Canceled) && !c.writes: // clients take this code for "nothing was done"
		return c.fail(code.ServiceNotActive, "the meta server is stopping")
	}
	s.log.WithError(err).WithField("rpc", c.name).Warn("request failed")
	return c.fail(code.Timeout, "the catalog did not answer: whether this took effect is unknown")
}

// pause waits for changed, for at most forwardPause. It returns false if ctx has ended.
func pause(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(forwardPause):
	}
	return ctx.Err() == nil
}

// optional leaves an empty hint out of a reply.
func optional(hint string) *string {
	if hint == "" {
		return nil
	}
	return &hint
}
