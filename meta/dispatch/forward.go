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

// Forwarded is the suffix of the RPC names under which meta servers pass requests on.
const Forwarded = "_FWD"

var (
	// ErrUnanswered is the error of a request that has reached the leader, whose reply was lost.
	ErrUnanswered = fmt.Errorf("the leading meta server did not answer: %w", api.ErrOutcomeUnknown)
	// ErrUnreachable is wrapped by the error of a request that has not reached the known leader.
	ErrUnreachable = errors.New("cannot be reached from here")
)

// Call is a request for the leader.
type Call struct {
	Name         string // of the RPC
	Arg          frame.Message
	Codes, Typed bool // as in Envelope
	Repeatable   bool // it may be sent again when its outcome is unknown
	// Serve carries it out on this server. After api.ErrNotLeader it must have changed nothing.
	Serve func(ctx context.Context, state *catalog.State) error
	// NewReply returns the message for the leader's answer, once for each attempt to forward.
	NewReply func() frame.Message
}

// OnLeader serves c here if this server leads, and forwards it otherwise. It tries until a leader has
// answered, ctx ends or the sender gives up (see WithPatience). The error is that of Serve, ErrUnanswered,
// or has the code fault.Unavailable. lost reports that an earlier attempt of a repeatable call may have
// been carried out.
func (d *Dispatcher) OnLeader(ctx context.Context, c Call) (lost bool, err error) {
	awaited, cancel := whileAwaited(ctx)
	defer cancel()
	for {
		changed := d.Group.Changed()
		switch addr, self := d.LeaderAddress(); {
		case d.Group.Removed(): // it will never know who leads; others do
			return lost, fault.Errorf(fault.Unavailable, "this meta server no longer takes part in the group: see its log")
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

// formerLeaderGrace is how long a server that has been replaced as leader may still take to answer. One
// that has handed over does so at once.
const formerLeaderGrace = 500 * time.Millisecond

// forward sends c to the leader at addr. It gives up soon after another server has become leader. A frozen
// server keeps its connections open, and the pool takes as long to notice that as clients wait in all.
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

// awaitOtherLeader reports whether a server other than that at addr became leader before ctx ended.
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

// ServeForwarded answers a request that OnLeader of another meta server has sent. reply turns the
// error of serve into the answer. The frame error Busy means that the request was not executed, and
// makes the sender look for the leader again.
func (d *Dispatcher) ServeForwarded(req *rpc.Request, timeout time.Duration, serve func(context.Context, *catalog.State) error, reply func(error) frame.Message) {
	e := EnvelopeOf(req) // only servers may call this RPC, so it can be believed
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
