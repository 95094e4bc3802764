package commands

import (
	"context"
	"slices"

	"github.com/arionkv/arion/ops/metacmd"
)

// A command is accepted by any meta server and executed on the leader.
type command struct {
	metacmd.Spec
	run func(context.Context, request) (encoded string, err error)
}

// handle pairs a command's declaration with its handler, which must return the declared type.
func handle[T any](c metacmd.Command[T], handler func(context.Context, request) (T, error)) command {
	return command{c.Spec, func(ctx context.Context, r request) (string, error) {
		reply, err := handler(ctx, r)
		if err != nil {
			return "", err
		}
		return c.Encode(reply, r.typed)
	}}
}

// named returns the command with the given name, or nil.
func named(name string) *command {
	if i := slices.IndexFunc(table, func(c command) bool { return c.Name == name }); i >= 0 {
		return &table[i]
	}
	return nil
}

// table lists the handler of each declared command. docs/operating/recovery.md explains when to use which
// command.
var table = []command{
	handle(metacmd.NodeList, nodeList),
	handle(metacmd.NodeDrain, nodeDrain),
	handle(metacmd.NodeResume, nodeResume),
	handle(metacmd.NodeDrainStatus, drainStatus),
	handle(metacmd.NodeNeeded, nodeNeeded),
	handle(metacmd.NodeStopPermit, nodeStopPermit),
	handle(metacmd.NodeRefused, nodeRefused),
	handle(metacmd.NodeReplace, nodeReplace),
	handle(metacmd.NodeForget, nodeForget),
	handle(metacmd.TableSwapPlan, planSwap),
	handle(metacmd.TableSwap, swapTables),
	handle(metacmd.ShardList, shardList),
	handle(metacmd.ShardSplit, shardSplit),
	handle(metacmd.ShardProgress, shardProgress),
	handle(metacmd.ShardRecover, recoverShards),
	handle(metacmd.RepairStatus, repairStatus),
	handle(metacmd.BalancePlan, balancePlan),
	handle(metacmd.ZoneStatus, zoneStatus),
	handle(metacmd.MetaList, metaList),
	handle(metacmd.LivePercentage, livePercentage),
	handle(metacmd.MetaAdd, metaAdd),
	handle(metacmd.MetaRemove, metaRemove),
	handle(metacmd.Setting, clusterSetting),
	handle(metacmd.CatalogMerge, mergeCatalog),
	handle(metacmd.EventList, listEvents),
	handle(metacmd.UpgradeStatus, upgradeStatus),
	handle(metacmd.UpgradeFinalize, finalizeUpgrade),
	handle(metacmd.ClockList, clockList),
	handle(metacmd.ClockFollow, clockFollow),
	handle(metacmd.UDFPut, putModule),
	handle(metacmd.AccessShow, showAccess),
	handle(metacmd.AccessChange, changeAccess),
	handle(metacmd.HidesContents, hidesContents),
	handle(metacmd.BackupCreate, createBackup),
	handle(metacmd.BackupPlans, backupPlans),
	handle(metacmd.BackupCancel, cancelBackup),
	handle(metacmd.BackupList, listBackups),
	handle(metacmd.BackupPlace, describePlace),
	handle(metacmd.BackupUnprotected, unprotected),
	handle(metacmd.BackupCoverage, coverage),
	handle(metacmd.BackupRestore, restoreTable),
	handle(metacmd.BackupCheck, checkRestore),
	handle(metacmd.BackupScan, scanArchive),
	handle(metacmd.BackupUsers, restoreUsers),
	handle(metacmd.BackupRestores, restores),
	handle(metacmd.BackupAbandon, abandonRestore),
	handle(metacmd.BulkLoadStart, startLoad),
	handle(metacmd.BulkLoadList, listLoads),
}
