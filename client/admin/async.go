package admin

import (
	"context"
	"errors"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops/metacmd"
)

// This file provides the methods that a Deferred needs in order to classify the calls that a client.AsyncOn
// function makes through this package.

// OnlyReads reports whether the command is read-only, so that package client does not count it as a write.
func (q commandRequest) OnlyReads() bool { return metacmd.OnlyReads(q.Cmd) }

// Timeout reports whether the call timed out, which makes os.IsTimeout work. The change may have been applied
// despite the timeout.
func (e *Error) Timeout() bool {
	var timed interface{ Timeout() bool }
	expired := errors.Is(e, client.ErrTimeout) || errors.Is(e, context.DeadlineExceeded)
	return expired || (errors.As(e.Cause, &timed) && timed.Timeout())
}
