package service

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
	"github.com/arionkv/arion/ops"
)

// The timeline names the actor of each change, as user@host. Only the server that the client called
// knows it, but the leader writes the event, so the actor travels with a forwarded request. The
// request types are those of Pegasus and have no field for it; attributed adds one on the wire.

// listEvents serves event.list: the whole timeline, newest first. The order is that of the log, so
// times may be out of order across a change of leaders.
func listEvents(_ context.Context, state *catalog.State, _ []string) (string, error) {
	list := []ops.Event{}
	for _, e := range slices.Backward(state.Events()) {
		list = append(list, ops.Event(e))
	}
	return asJSON(list)
}

const hidesContentsCommand = "console.hides-contents"

func (s *Service) hidesContents(_ context.Context, state *catalog.State, _ []string) (string, error) {
	return strconv.FormatBool(s.o.Knobs.With(state).HideContents), nil
}

// actorOf names the sender of a request for the timeline.
func (s *Service) actorOf(req *rpc.Request) string {
	return actorName(s.o.Guard.Name(req.Who()), req.Remote)
}

func actorName(user, remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return user + "@" + host
	}
	return user
}

// actorField is a Thrift field id that no request uses, so that generated code skips it.
const actorField = 32000

// attributed is a request that one meta server passes on to the leader, with the actor as an additional first field.
type attributed struct {
	request frame.Message
	actor   string
}

// attribute wraps a request that is about to be forwarded so that it carries the actor of ctx. The
// leader reads it with forwardedActor.
func attribute(ctx context.Context, request frame.Message) frame.Message {
	if actor := events.Actor(ctx); actor != "" {
		return &attributed{request, actor}
	}
	return request
}

// forwardedActor returns the actor that attribute has added. Use it only for RPCs that are
// restricted to servers, since a client could name anybody.
func forwardedActor(req *rpc.Request) string {
	var a attributed
	_ = req.Decode(&a) // without the field there is no actor
	return a.actor
}

// Write puts the actor in front of the request's own fields. This works because the binary protocol
// writes nothing at the beginning of a struct.
func (a *attributed) Write(ctx context.Context, p thrift.TProtocol) error {
	return errors.Join(p.WriteFieldBegin(ctx, "actor", thrift.STRING, actorField), p.WriteString(ctx, a.actor), a.request.Write(ctx, p))
}

// Read takes the actor alone.
func (a *attributed) Read(ctx context.Context, p thrift.TProtocol) error {
	_, kind, id, err := p.ReadFieldBegin(ctx)
	if err == nil && kind == thrift.STRING && id == actorField {
		a.actor, err = p.ReadString(ctx)
	}
	return err
}
