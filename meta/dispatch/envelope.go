package dispatch

import (
	"context"
	"errors"
	"net"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/ops/metacmd"
)

// The timeline names the actor of each change, as user@host. Only the server that the client called
// knows it, but the leader writes the event, so the actor travels with a forwarded request. The
// request types are those of Pegasus and have no field for it; Envelope adds one on the wire.

// actorField is a Thrift field id that no request uses, so that generated code skips it.
const actorField = 32000

// Envelope is a request with additional fields in front of its own.
type Envelope struct {
	Request frame.Message
	Actor   string
	Codes   bool // the sender reads the codes of a text command's errors; see fault.AskField
	Typed   bool // the sender reads the typed form of a command's reply; see metacmd.TypedField
}

// EnvelopeOf returns the additional fields of a request, which are zero if it has none. A client could
// name anybody as the actor.
func EnvelopeOf(req *rpc.Request) (e Envelope) {
	_ = req.Decode(&e) // the handler reports a malformed request
	return e
}

// Write works because the binary protocol writes nothing at the beginning of a struct.
func (e *Envelope) Write(ctx context.Context, p thrift.TProtocol) (err error) {
	if e.Actor != "" {
		err = errors.Join(p.WriteFieldBegin(ctx, "actor", thrift.STRING, actorField), p.WriteString(ctx, e.Actor))
	}
	if e.Codes {
		err = errors.Join(err, p.WriteFieldBegin(ctx, "codes", thrift.BOOL, fault.AskField), p.WriteBool(ctx, true))
	}
	if e.Typed {
		err = errors.Join(err, p.WriteFieldBegin(ctx, "typed", thrift.BOOL, metacmd.TypedField), p.WriteBool(ctx, true))
	}
	return errors.Join(err, e.Request.Write(ctx, p))
}

// Read takes the additional fields alone.
func (e *Envelope) Read(ctx context.Context, p thrift.TProtocol) error {
	for {
		_, kind, id, err := p.ReadFieldBegin(ctx)
		switch {
		case err != nil:
		case kind == thrift.STRING && id == actorField:
			e.Actor, err = p.ReadString(ctx)
		case kind == thrift.BOOL && id == fault.AskField:
			e.Codes, err = p.ReadBool(ctx)
		case kind == thrift.BOOL && id == metacmd.TypedField:
			e.Typed, err = p.ReadBool(ctx)
		default:
			return nil // the request's own fields begin
		}
		if err != nil {
			return err
		}
	}
}

// ActorOf names the sender of a request for the timeline.
func (d *Dispatcher) ActorOf(req *rpc.Request) string {
	return Actor(d.Guard.Name(req.Who()), req.Remote)
}

// Actor names a user at a remote address for the timeline.
func Actor(user, remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return user + "@" + host
	}
	return user
}
