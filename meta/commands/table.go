package commands

import (
	"slices"

	"github.com/arionkv/arion/ops"
)

// named returns the command of that name, or nil.
func named(name string) *command {
	if i := slices.IndexFunc(table, func(c command) bool { return c.name == name }); i >= 0 {
		return &table[i]
	}
	return nil
}

// table lists the commands that the leader carries out. The rights that they require are in
// needs.Command, and docs/operating/recovery.md tells when to use which.
var table = []command{
	{"node.list", "", "replica servers with what they carry", 0, unlimited, nodeList},
	{"node.drain", "ADDR [leaders]", "move everything off a node before it goes, or with `leaders` only its leaders before it restarts", 1, 2, nodeDrain},
	{"node.resume", "ADDR", "take a drained node back into service", 1, 1, nodeResume},
	{"node.drain-status", "[ADDR]", "how far drains are", 0, unlimited, drainStatus},
	{ops.NeededCommand, "[ADDR]", "shards that would stop without a node, or without any one, as JSON", 0, 1, nodeNeeded},
	{"node.refused", "", "replica servers that are turned away or given nothing yet, and why", 0, unlimited, nodeRefused},
	{"node.replace", "ADDR", "give up the lost disk of a server that started empty, and rebuild what it held", 1, 1, nodeReplace},
	{"node.forget", "ADDR|ID", "forget a node that is gone for good and holds nothing", 1, 1, nodeForget},
	{"setting", "[NAME [VALUE|default]]", "show or change cluster settings", 0, 2, clusterSetting},
	{"repair.status", "", "shards that are not as they should be, and what is done about it", 0, unlimited, repairStatus},
	{ops.ProgressCommand, "", "shards that do not commit and replicas that have not caught up, as JSON", 0, 0, shardProgress},
	{"catalog.merge", "[ADDR...] [yes]", "take what replica servers know into the catalog, which has lost it; without an address those that are refused", 0, unlimited, mergeCatalog},
	{"shard.recover", "all|TABLE|TABLE.SHARD [yes]", "form shards anew that lost their majority for good, from the best replica left; may lose writes", 1, 2, recoverShards},
	{"partition.recover", "all|TABLE|TABLE.PARTITION [yes]", "deprecated: shard.recover for the shard that stores the partition", 1, 2, recoverPartition},
	{"event.list", "", "the cluster's timeline as JSON, newest first", 0, unlimited, listEvents},
	{"upgrade.status", "", "version and release level of every server", 0, unlimited, upgradeStatus},
	{"upgrade.finalize", "", "raise the release level to what all servers know; none can go back afterwards", 0, unlimited, finalizeUpgrade},
	{hidesContentsCommand, "", "whether the setting hide_contents is on", 0, unlimited, hidesContents},
	{"balance.plan", "", "what level lively would move, without moving it", 0, unlimited, balancePlan},
	{"meta.list", "", "meta servers, and which one leads", 0, unlimited, metaList},
	{"meta.live_percentage", "", "share of known replica servers that are alive", 0, unlimited, livePercentage},
	{"meta.add", "ADDR", "make a place for a new meta server; start it with meta.join then", 1, 1, metaAdd},
	{"meta.remove", "ADDR|REPLICA-ID", "take a meta server out of the group, alive or dead", 1, 1, metaRemove},
	{"shard.list", "[TABLE]", "what is stored together: slots, size, leader and replicas of each shard, dropped tables included", 0, 1, shardList},
	{"shard.split", "TABLE.SHARD [SLOT|cancel]", "give the upper half of a shard, or its slots from one on, to a new shard", 1, 2, shardSplit},
	{"clock.list", "", "how far the clock of each server is ahead of the cluster's time", 0, unlimited, clockList},
	{"clock.follow", "", "all clocks have leapt and are right: the cluster's time follows them at once", 0, unlimited, clockFollow},
	{"access.show", "", "users, roles and grants, as JSON", 0, unlimited, showAccess},
	{"access.change", "CHANGE", "change users, roles or grants; the shell writes the change", 1, 1, changeAccess},
	{"udf.put", "FILE SOURCE", "store a Lua module, or remove it by an empty source; replica servers call it", 2, 2, putModule},
	{"backup.create", "NAME URL every=SECONDS|- keep=N|- [TABLE...]", "make a backup of tables, or of all, once or again and again", planArguments, unlimited, createBackup},
	{"backup.plans", "", "backups that are made, as JSON", 0, unlimited, backupPlans},
	{"backup.cancel", "NAME", "end a plan of backups, with the one under way; what is made stays", 1, 1, cancelBackup},
	{"backup.list", "URL", "backups that lie in a place, as JSON", 1, 1, listBackups},
	{"backup.place", "URL", "what a place for backups records of the tables and plans since, as JSON", 1, 1, describePlace},
	{"backup.unprotected", "", "tables whose archives have no backup to go on from, as JSON", 0, unlimited, unprotected},
	{"backup.restore", "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|-", "make a table that begins with one of a backup, and goes on with the changes up to a moment", 6, 6, restoreTable},
	{"backup.check", "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|-", "fail as backup.restore would, or tell as JSON how far the changes of the table are archived", 6, 6, checkRestore},
	{"backup.users", "URL BACKUP look|add", "users and roles of a backup of all tables, as JSON; add makes those whose names are free", 3, 3, restoreUsers},
	{"backup.restores", "", "tables that are being restored, as JSON", 0, unlimited, restores},
	{"backup.abandon", "TABLE", "give up a table that is being restored", 1, 1, abandonRestore},
	{"bulk_load.start", "TABLE JSON", "load the files of pegasus-spark; the object has url and data_version", 0, unlimited, startLoad},
	{"bulk_load.list", "", "the last bulk load of each table, as JSON", 0, unlimited, listLoads},
}
