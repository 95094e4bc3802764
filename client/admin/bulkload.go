package admin

import (
	"context"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// LoadOrder is what an operator tells a running bulk load.
type LoadOrder = wire.BulkLoadControlType

// The orders. Only LoadForceCancel ends a load of which a part is in the table.
const (
	LoadPause       = wire.BulkLoadControlType_BLC_PAUSE
	LoadResume      = wire.BulkLoadControlType_BLC_RESTART
	LoadCancel      = wire.BulkLoadControlType_BLC_CANCEL
	LoadForceCancel = wire.BulkLoadControlType_BLC_FORCE_CANCEL
)

// ControlBulkLoad pauses, resumes or cancels the bulk load of a table.
func (a *Admin) ControlBulkLoad(ctx context.Context, table string, order LoadOrder) error {
	arg, reply := &wire.ControlBulkLoadRequest{AppName: table, Type: order}, wire.NewControlBulkLoadResponse()
	return a.meta(ctx, operation{op: "control-bulk-load", target: table, rpc: frame.RPCControlBulkLoad}, arg, reply)
}

// ClearBulkLoad forgets how the last bulk load of a table has ended.
func (a *Admin) ClearBulkLoad(ctx context.Context, table string) error {
	arg, reply := &wire.ClearBulkLoadStateRequest{AppName: table}, wire.NewClearBulkLoadStateResponse()
	return a.meta(ctx, operation{op: "clear-bulk-load", target: table, rpc: frame.RPCClearBulkLoad}, arg, reply)
}
