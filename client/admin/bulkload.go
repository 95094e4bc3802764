package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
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

// BulkLoad is the last bulk load of a table. Its record stays until ClearBulkLoad or the next start.
type BulkLoad = ops.TableLoad

// StartBulkLoad loads a folder that pegasus-spark has written into a table, while that serves. The
// servers read the files at url themselves. dataVersion is 1, or 0 for files made for Pegasus 1.x.
// WaitStarted waits for the load. After an unknown outcome, look at BulkLoads before starting again: a
// second load would overwrite what has been written since the first.
func (a *Admin) StartBulkLoad(ctx context.Context, table, url string, dataVersion int) error {
	_, err := Call(ctx, a, metacmd.BulkLoadStart, table, setting.BulkLoad{URL: url, DataVersion: dataVersion}.String())
	return blameURL(err, url)
}

// BulkLoads lists the last bulk load of each table.
func (a *Admin) BulkLoads(ctx context.Context) ([]BulkLoad, error) {
	return Call(ctx, a, metacmd.BulkLoadList)
}

// loadJob gives the running load of a table, or nil. It is an error that the last one did not succeed,
// so that a caller who waits for it is told.
func (a *Admin) loadJob(ctx context.Context, table string, run *jobRun) (*Job, error) {
	all, err := a.BulkLoads(ctx)
	i := slices.IndexFunc(all, func(l BulkLoad) bool { return l.Table == table })
	switch {
	case err != nil:
		return nil, err
	case i < 0:
		return nil, &Failure{Kind: client.ErrNotFound, What: fmt.Sprintf("table %q has no bulk load", table),
			Advice: "run bulk_load status to list the loads"}
	case !run.matches(strconv.FormatUint(all[i].Load.ID, 10)):
		return nil, &Failure{
			Kind: ErrCannotTell, What: fmt.Sprintf("the outcome of the bulk load of table %q is unknown", table),
			Why: "another load has replaced it", Advice: "run bulk_load status to see the other load",
		}
	case all[i].Load.Running():
		return new(all[i].Job()), nil
	case all[i].Load.State == setting.LoadSucceeded:
		return nil, nil
	}
	what := strings.TrimSuffix(fmt.Sprintf("load %s: %s", all[i].State(), all[i].Trouble), ": ")
	return nil, failure(ErrJobFailed, "%s; run bulk_load start to start again", what)
}
