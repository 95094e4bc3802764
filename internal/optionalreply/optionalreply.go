// Package optionalreply computes the timeout with which a tool waits for an optional reply.
package optionalreply

import (
	"context"
	"time"
)

const (
	// share is the divisor applied to the overall timeout. It leaves time for several such waits and for the
	// remaining work.
	share = 5
	// longest caps the wait, so that a timeout of hours, intended for a long job, is not spent on a dead
	// server.
	longest = 15 * time.Second
)

// Timeout returns how long to wait for an optional reply: a fifth of the given timeout, or a fifth of the time until
// ctx's deadline if that is shorter. The result is at most 15 seconds, but never below the given minimum
// (least). A dead server thus causes little delay by default, while a longer timeout gives a slow server time to
// respond.
func Timeout(ctx context.Context, timeout, least time.Duration) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(end))
	}
	return max(least, min(timeout/share, longest))
}
