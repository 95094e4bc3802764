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

// Each event in the timeline names the actor who made the change, as user@host. Only the server that the
// client called knows the actor, but the leader writes the event, so the actor is sent along with a forwarded
// request. Pegasus's request types have no field for this, so Envelope adds one on the wire.

// actorField is the Thrift field id of the actor. No request uses this id, so generated code skips the field.
const actorField = 32000

// Envelope wraps a request with extra Thrift fields, which are written before the request's own fields.
type Envelope struct {
	Request frame.Message
	Actor   string
	Codes   bool // the sender accepts fault codes in a text command's errors; see fault.AskField
	Typed   bool // the sender accepts the typed form of a command's reply; see metacmd.TypedField

	caller *string // the client identity written by relay.For, or nil
}

// EnvelopeOf returns the extra fields of a request, or zero values if it has none. The actor is not
// authenticated: a client could set it to any name.
func EnvelopeOf(req *rpc.Request) (e Envelope) {
	_ = req.Decode(&e) // the handler reports a malformed request
	return e
}

// Write writes the extra fields followed by the request. This works because Thrift's binary protocol writes
// no header at the start of a struct.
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

// Read reads only the extra fields, and stops at the request's own fields.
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
			return nil // reached the request's own fields
		}
		if err != nil {
			return err
		}
	}
}

// Origin identifies the client on whose behalf a request is served.
type Origin struct {
	caller *auth.Caller
	actor  string
}

// In returns a context in which changes are authorised, audited and recorded in the timeline under the
// client's name.
func (o Origin) In(ctx context.Context) context.Context {
	return events.WithActor(auth.WithCaller(ctx, o.caller), o.actor)
}

// OriginOf returns the sender of a request or, if a server relayed the request, that server's client. It
// reads the request's bytes, so it must be called before the handler returns.
func (d *Dispatcher) OriginOf(req *rpc.Request) Origin {
	if req.Who().Node() {
		if e := EnvelopeOf(req); e.caller != nil {
			who := d.callerIn(e)
			return Origin{who, d.Guard.Name(who) + "@" + who.Address()}
		}
	}
	return Origin{req.Who(), Actor(d.Guard.Name(req.Who()), req.Remote)}
}

// callerIn returns the client on whose behalf a server sent e. It returns auth.Server for a server's own request.
func (d *Dispatcher) callerIn(e Envelope) *auth.Caller {
	if e.caller == nil {
		return auth.Server
	}
	who, _ := d.delegates.Caller([]byte(*e.caller)) // a malformed caller gives nil, which has no rights
	return who
}

// Actor returns the name, in the form user@host, under which the timeline records a user at a remote address.
func Actor(user, remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return user + "@" + host
	}
	return user
}
