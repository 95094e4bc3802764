package dispatch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/relay"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
)

// Forwarded is the suffix of the RPC names that meta servers use to forward requests.
const Forwarded = "_FWD"

var (
	// ErrUnanswered is returned if a request may have reached the leader but no reply was received.
	ErrUnanswered = fmt.Errorf("the meta leader did not respond: %w", api.ErrOutcomeUnknown)
	// ErrUnreachable is wrapped by the error that is returned if a leader is known but the request could not be
	// delivered to it.
	ErrUnreachable = errors.New("cannot be reached from here")
)

// Call is a request that must be executed on the leader.
type Call struct {
	Name         string // RPC name
	Arg          frame.Message
	Codes, Typed bool // as in Envelope
	Repeatable   bool // safe to resend if its outcome is unknown
	// Serve executes the call on this server. If it returns api.ErrNotLeader, it must not have changed
	// anything.
	Serve func(ctx context.Context, state *catalog.State) error
	// NewReply returns the message into which the leader's reply is decoded. It is called once per forwarding
	// attempt.
	NewReply func() frame.Message
}

// OnLeader executes call c locally if this server is the leader, and otherwise forwards the call to the leader.
// It retries until a leader has replied, ctx is done, or the sender's timeout expires (see WithSender).
//
// The returned error is one of the following: the error from c.Serve, ErrUnanswered, or an error with the code
// fault.Unavailable. The boolean result is true if the call is repeatable and an earlier attempt got no reply.
// That earlier attempt may have been executed.
func (d *Dispatcher) OnLeader(ctx context.Context, c Call) (lost bool, err error) {
	awaited, cancel := withSenderDeadline(ctx)
	defer cancel()
	for {
		changed := d.Group.Changed()
		switch addr, self := d.LeaderAddress(); {
		case d.Group.Removed(): // this server will never learn the leader; the client should try another
			return lost, fault.Errorf(fault.Unavailable, "this meta server no longer takes part in the group: see its log")
		case (self || addr != "") && ctx.Value(unjoinedKey{}) != nil: // the client reconnects, and checks the cluster
			return lost, fault.Errorf(fault.Unavailable, "this meta server had no cluster when the client connected")
		case self:
			if err := d.Here(ctx, c.Serve); !errors.Is(err, api.ErrNotLeader) {
				return lost, err
			}
		case addr != "":
			switch err := d.forward(awaited, addr, changed, c); {
			case err == nil:
				return lost, nil
			case errors.Is(err, rpc.ErrUnreachable) || code.Of(err) == code.Busy: // it was not executed
			case !c.Repeatable:
				return lost, ErrUnanswered
			default:
				lost = true
			}
		}
		if !api.Pause(awaited, changed) {
			if addr, self := d.LeaderAddress(); addr != "" && !self {
				return lost, fault.Errorf(fault.Unavailable, "the meta leader %s %w", addr, ErrUnreachable)
			}
			return lost, fault.Errorf(fault.Unavailable, "no meta server is the leader")
		}
	}
}

// formerLeaderGrace is how long to keep waiting for a reply from a server that is no longer the leader. A
// server that transferred leadership voluntarily replies immediately.
const formerLeaderGrace = 500 * time.Millisecond

// forward sends c to the leader at addr. It cancels the call shortly after another server becomes the leader.
// A frozen server keeps its connections open, and the connection pool would not detect that before the
// client's entire timeout had passed.
func (d *Dispatcher) forward(ctx context.Context, addr string, changed <-chan struct{}, c Call) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watcher.Go(func() {
		defer cancel()
		if d.awaitOtherLeader(ctx, addr, changed) {
			wait.Sleep(ctx, formerLeaderGrace)
		}
	})
	request := relay.For(auth.CallerOf(ctx), c.Arg)
	envelope := &Envelope{Request: request, Actor: events.Actor(ctx), Codes: c.Codes, Typed: c.Typed}
	return d.Caller.Call(ctx, addr, c.Name+Forwarded, envelope, c.NewReply())
}

// awaitOtherLeader waits until a server other than addr becomes the leader. It returns false if ctx is done
// first.
func (d *Dispatcher) awaitOtherLeader(ctx context.Context, addr string, changed <-chan struct{}) bool {
	for {
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
		changed = d.Group.Changed()
		if now, _ := d.LeaderAddress(); now != "" && now != addr {
			return true
		}
	}
}

// Here runs serve on this server after a read barrier. It returns api.ErrNotLeader on a follower.
func (d *Dispatcher) Here(ctx context.Context, serve func(context.Context, *catalog.State) error) error {
	state, err := d.State(ctx)
	if err != nil {
		return err
	}
	return serve(ctx, state)
}

// ServeForwarded serves a request that another meta server has forwarded with OnLeader. It runs the "serve"
// callback, and passes the resulting error to the "reply" callback, which builds the reply. If the request
// cannot be executed here, it fails with code.Busy, which makes the sender look up the leader again.
func (d *Dispatcher) ServeForwarded(req *rpc.Request, timeout time.Duration, serve func(context.Context, *catalog.State) error, reply func(error) frame.Message) {
	e := EnvelopeOf(req) // trusted, because only servers may call this RPC
	origin := Origin{d.callerIn(e), e.Actor}
	if !d.Go(func(ctx context.Context) {
		defer req.Rescue()
		ctx, cancel := context.WithTimeout(origin.In(ctx), timeout)
		defer cancel()
		if err := d.Here(ctx, serve); errors.Is(err, api.ErrNotLeader) {
			req.Fail(code.Busy)
		} else {
			req.Reply(reply(err))
		}
	}) {
		req.Fail(code.Busy)
	}
}
