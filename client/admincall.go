package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
)

// adminCall runs an administrative call, which accesses no records, and applies the timeout for meta server
// calls. Drain waits for the call. If the call is made on behalf of a Deferred and may change something, the
// Deferred is considered to have made a write.
func (c *Client) adminCall(ctx context.Context, rpc string, arg frame.Message, call func(context.Context) error) error {
	ctx, cancel := c.metaContext(ctx)
	defer cancel()
	err := c.runAdminCall(ctx, rpc, arg, call)
	if code.Of(err) == code.NetworkFailure && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return timeouts.Mark(err) // the error of a non-retryable call keeps only the text of its cause
	}
	if timeouts.Is(err) {
		return timeouts.Mark(c.withMismatch(err))
	}
	return err
}

func (c *Client) runAdminCall(
	ctx context.Context, rpc string, arg frame.Message, call func(context.Context) error,
) error {
	defer c.work.begin().end()
	task := taskOf(ctx)
	task.join(c)
	if c.isClosed() {
		return ErrClosed
	}
	if onlyReads(rpc, arg) {
		return call(ctx)
	}
	// an open connection would send the change despite the expired context
	if _, ended := endOf(ctx, time.Now()); ended {
		return fmt.Errorf("%s: %w: %w", rpc, mux.ErrNotSent, cmp.Or(ctx.Err(), context.DeadlineExceeded))
	}
	task.countWrites(1)
	err := call(ctx)
	if changedNothing(err) {
		task.countWrites(-1)
	}
	return err
}

// onlyReads reports whether a call is known to be read-only.
func onlyReads(rpc string, arg frame.Message) bool {
	switch rpc {
	case frame.RPCQueryConfig, frame.RPCListApps, frame.RPCListNodes, frame.RPCClusterInfo,
		frame.RPCDDDDiagnose, frame.RPCQueryManualCompactStatus, frame.RPCGetMaxReplicaCount,
		frame.RPCGetAtomicIdempotent, frame.RPCQueryPartitionSplit, frame.RPCQueryDiskInfo, frame.RPCArionStatus:
		return true
	}
	switch arg := arg.(type) {
	case *admin.ConfigurationMetaControlRequest:
		return arg.Level == admin.MetaFunctionLevel_fl_invalid // this value only queries the current level
	case interface{ OnlyReads() bool }: // a text command from package admin
		return arg.OnlyReads()
	}
	return false
}

// changedNothing reports whether err shows that a call was rejected or never sent.
func changedNothing(err error) bool {
	if err == nil || errors.Is(err, route.ErrUnanswered) {
		return false
	}
	refused, ok := errors.AsType[*code.Error](err)
	return !ok || refused.Code.Class() != code.ClassUnknownOutcome
}
