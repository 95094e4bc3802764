// Package relay lets a server pass a client's identity to a meta server when it makes an administrative call
// on that client's behalf. The meta leader then authorises and audits the change as that client. See
// docs/design/0016-trust.md.
package relay

import (
	"context"
	"errors"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// CallerField is the id of the Thrift field that holds the result of auth.Caller.AppendIdentity. No request
// type uses this id, so generated code skips the field. It must come after all other added fields, because
// earlier releases stop at the first unknown one.
const CallerField = 32003

// For returns q with the caller's identity attached. If the caller is a server, it returns q unchanged.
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

// Write prepends the caller field to the message. This works because Thrift's binary protocol writes no
// header at the start of a struct.
func (r *request) Write(ctx context.Context, p thrift.TProtocol) error {
	return errors.Join(
		p.WriteFieldBegin(ctx, "caller", thrift.STRING, CallerField),
		p.WriteBinary(ctx, r.who.AppendIdentity(nil)),
		r.Message.Write(ctx, p),
	)
}
