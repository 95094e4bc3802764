package dispatch

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
)

type (
	senderDeadlineKey struct{}
	unjoinedKey       struct{}
)

// WithSender returns a context that has what OnLeader needs to know about the sender of req.
func WithSender(ctx context.Context, req *rpc.Request) context.Context {
	if req.Unjoined() {
		ctx = context.WithValue(ctx, unjoinedKey{}, true)
	}
	return noteSenderDeadline(ctx, &req.Header)
}

// noteSenderDeadline returns a context that records when the sender of a request will stop waiting for the reply.
// OnLeader starts no further attempt after that time. By then the sender may have retried on another server and
// sent a newer request, and a late attempt could undo the effect of that newer request.
//
// noteSenderDeadline does not set a deadline on the context, so a request that the leader has started is not
// interrupted between two steps. It uses the request's timeout only if the sender is Arion's own client, because
// Pegasus's Go client sends its timeout modulo 4.3 seconds.
func noteSenderDeadline(ctx context.Context, h *frame.Header) context.Context {
	if !h.Reroutes || h.TimeoutMS <= 0 {
		return ctx
	}
	return context.WithValue(ctx, senderDeadlineKey{}, time.Now().Add(time.Duration(h.TimeoutMS)*time.Millisecond))
}

// withSenderDeadline returns a context that is also cancelled when the sender's timeout expires.
func withSenderDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if until, known := ctx.Value(senderDeadlineKey{}).(time.Time); known {
		return context.WithDeadline(ctx, until)
	}
	return context.WithCancel(ctx)
}
