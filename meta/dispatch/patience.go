package dispatch

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

type patienceKey struct{}

// WithPatience notes how long the sender of a request waits for the answer. OnLeader makes no further
// attempt after that. The sender may by then have had the request carried out elsewhere, and have gone on
// to one that this attempt would undo.
//
// It sets no deadline, so a request that the leader has begun is not cut short between two of its steps.
// Only Arion's own client is believed: Pegasus's for Go sends its timeout modulo 4.3 seconds.
func WithPatience(ctx context.Context, h *frame.Header) context.Context {
	if !h.Reroutes || h.TimeoutMS <= 0 {
		return ctx
	}
	return context.WithValue(ctx, patienceKey{}, time.Now().Add(time.Duration(h.TimeoutMS)*time.Millisecond))
}

// whileAwaited returns a context that also ends when the sender stops waiting.
func whileAwaited(ctx context.Context) (context.Context, context.CancelFunc) {
	if until, known := ctx.Value(patienceKey{}).(time.Time); known {
		return context.WithDeadline(ctx, until)
	}
	return context.WithCancel(ctx)
}
