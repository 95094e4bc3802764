package dispatch

import (
	"context"
	"errors"
	"net"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/relay"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/events"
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

	caller *string // as relay.For has written it, if it has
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
		case kind == thrift.STRING && id == relay.CallerField:
			e.caller = new(string)
			*e.caller, err = p.ReadString(ctx)
		default:
			return nil // the request's own fields begin
		}
		if err != nil {
			return err
		}
	}
}

// Origin is the client for whom a request is served.
type Origin struct {
	caller *auth.Caller
	actor  string
}

// In returns a context under which changes are authorized, audited and put into the timeline in the client's name.
func (o Origin) In(ctx context.Context) context.Context {
	return events.WithActor(auth.WithCaller(ctx, o.caller), o.actor)
}

// OriginOf returns the sender of a request or, if a server has relayed it, that server's client. It reads the request's
// bytes, so it must be called before the handler returns.
func (d *Dispatcher) OriginOf(req *rpc.Request) Origin {
	if req.Who().Node() {
		if e := EnvelopeOf(req); e.caller != nil {
			who := d.callerIn(e)
			return Origin{who, d.Guard.Name(who) + "@" + who.Address()}
		}
	}
	return Origin{req.Who(), Actor(d.Guard.Name(req.Who()), req.Remote)}
}

// callerIn returns the client for whom a server has sent e. Servers of earlier releases name none.
func (d *Dispatcher) callerIn(e Envelope) *auth.Caller {
	if e.caller == nil {
		return auth.Server
	}
	who, _ := d.delegates.Caller([]byte(*e.caller)) // a malformed one is nil, which has no rights
	return who
}

// Actor names a user at a remote address for the timeline.
func Actor(user, remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return user + "@" + host
	}
	return user
}
