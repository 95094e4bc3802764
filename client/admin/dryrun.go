package admin

import (
	"context"
	"sync/atomic"

	"github.com/arionkv/arion/idl/arion/dryname"
	"github.com/arionkv/arion/ops/metacmd"
)

// DryRun reports whether the servers would accept a change. It calls change, which must pass its context to a method of
// an Admin. The first request that would change something is sent as a dry run: the server makes all the checks of the
// real request, and then stops. The method always fails at that point, so later steps are not checked.
//
// The result is nil if the request would be accepted, and otherwise the error of change. That error matches
// client.ErrNotSupported if the server has no dry run of the request. Admin.Meta, Admin.Node, Admin.RemoteCommand and
// the methods of package client are not affected, and do make their changes.
func DryRun(ctx context.Context, change func(context.Context) error) error {
	d := &dryRun{}
	if err := change(context.WithValue(ctx, dryRunKey{}, d)); !d.accepted.Load() {
		return err
	}
	return nil
}

type dryRunKey struct{}

type dryRun struct{ accepted atomic.Bool }

// end takes the outcome of the request, and returns the error that stops the caller.
func (d *dryRun) end(err error) error {
	if err != nil {
		return err
	}
	d.accepted.Store(true)
	return &Refusal{Text: "the dry run has ended"}
}

func unchanged(err error) error { return err }

// inDryRun returns the operation to send for c, and a function through which its outcome must pass.
func (c operation) inDryRun(ctx context.Context) (operation, func(error) error) {
	d, ok := ctx.Value(dryRunKey{}).(*dryRun)
	if !ok || (c.repeatable && !c.changes) {
		return c, unchanged
	}
	c.rpc += dryname.CallSuffix
	c.repeatable, c.changes = true, false
	return c, d.end
}

// inDryRun returns the command to send for q, and a function through which its outcome must pass.
func (q commandRequest) inDryRun(ctx context.Context) (commandRequest, func(error) error) {
	d, ok := ctx.Value(dryRunKey{}).(*dryRun)
	if !ok || metacmd.OnlyReads(q.Cmd) {
		return q, unchanged
	}
	q.Command = new(*q.Command)
	q.Cmd = dryname.CommandPrefix + q.Cmd
	return q, d.end
}
