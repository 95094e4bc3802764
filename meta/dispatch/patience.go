package dispatch

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

type senderDeadlineKey struct{}

// WithPatience records in ctx how long the sender of a request waits for the reply. OnLeader starts no
// further attempt after that time, because the sender may already have retried on another server and sent a
// later request, which a delayed attempt would undo.
//
// It does not set a deadline, so a request that the leader has started is not interrupted between two of its
// steps. Only the timeouts of Arion's own client are trusted: Pegasus's Go client sends its timeout modulo
// 4.3 seconds.
func WithPatience(ctx context.Context, h *frame.Header) context.Context {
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
