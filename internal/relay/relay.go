// Package relay lets a server tell a meta server for which client it makes an administrative call. The leader then
// authorises and audits the change in that client's name. See docs/design/0016-trust.md.
package relay

import (
	"context"
	"errors"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// CallerField is the Thrift field with the result of auth.Caller.AppendIdentity. No request uses this id, so generated
// code skips it. It must follow all other added fields: earlier releases stop at the first that they do not know.
const CallerField = 32003

// For returns q with the identity of its caller, unless that is a server.
func For(who *auth.Caller, q frame.Message) frame.Message {
	if who.Node() {
		return q
	}
	return &request{q, who}
}

type request struct {
	frame.Message
	who *auth.Caller
}

// Write works because the binary protocol writes nothing at the beginning of a struct.
func (r *request) Write(ctx context.Context, p thrift.TProtocol) error {
	return errors.Join(
		p.WriteFieldBegin(ctx, "caller", thrift.STRING, CallerField),
		p.WriteBinary(ctx, r.who.AppendIdentity(nil)),
		r.Message.Write(ctx, p),
	)
}
