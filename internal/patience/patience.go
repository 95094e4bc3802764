// Package patience decides how long a tool waits for an answer that it can do without.
package patience

import (
	"context"
	"time"
)

const (
	// share leaves time for several such waits, and for the rest of the work.
	share = 5
	// longest keeps a timeout of hours, which is meant for a job, from being spent on a dead server.
	longest = 15 * time.Second
)

// For returns a fifth of the user's timeout, or of the time that ctx has left if that is less. The result lies between
// least and 15 seconds. So a dead server costs little by default, and a longer timeout lets a slow one be heard.
func For(ctx context.Context, timeout, least time.Duration) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(end))
	}
	return max(least, min(timeout/share, longest))
}
