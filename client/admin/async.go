package admin

import (
	"context"
	"errors"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/ops/metacmd"
)

// This file has what a Deferred needs from the calls that a function of client.AsyncOn makes through this package.

// OnlyReads tells package client that the command does not count as a write.
func (q commandRequest) OnlyReads() bool { return metacmd.OnlyReads(q.Cmd) }

// Timeout reports whether time has run out, for os.IsTimeout. The change may have been made nevertheless.
func (e *Error) Timeout() bool {
	// A call that must not be repeated keeps only the text of its cause, so that it does not match client.ErrTimeout.
	if e.Code == code.NetworkFailure && strings.Contains(e.Hint, context.DeadlineExceeded.Error()) {
		return true
	}
	var timed interface{ Timeout() bool }
	expired := errors.Is(e, client.ErrTimeout) || errors.Is(e, context.DeadlineExceeded)
	return expired || (errors.As(e.Cause, &timed) && timed.Timeout())
}
