package metacmd

import (
	"fmt"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/ops"
)

// Commands about replica servers.
var (
	NodeList = listing[ops.NodeList](Spec{
		Name: "node.list", Max: Unlimited, Rights: acl.List,
		Help: "list the replica servers with their replica and leader counts",
	})
	NodeDrain = message(Spec{
		Name: "node.drain", Args: "ADDR [leaders]", Min: 1, Max: 2, Rights: acl.Control,
		Help: "move all replicas off a node before removing it, or with `leaders` only its leaders before a restart",
	})
	NodeResume = message(Spec{
		Name: "node.resume", Args: "ADDR", Min: 1, Max: 1, Rights: acl.Control,
		Help: "return a drained node to service",
	})
	NodeDrainStatus = listing[ops.DrainList](Spec{
		Name: "node.drain-status", Args: "[ADDR]", Max: Unlimited, Rights: acl.List,
		Help: "show the progress of drains",
	})
	NodeNeeded = document[[]ops.Need](Spec{
		Name: "node.needed", Args: "[ADDR]", Max: 1, Rights: acl.List,
		Help: "list the shards that would lose their quorum without the given node, or without any one node, as JSON",
	})
	NodeStopPermit = document[[]ops.Need](Spec{
		Name: "node.stop-permit", Args: "ADDR", Min: 1, Max: 1, Rights: acl.Control,
		Help: "like node.needed, but a server that can be spared then counts as stopped for 20 s; called by stop hooks",
	})
	NodeRefused = listing[ops.RefusalList](Spec{
		Name: "node.refused", Max: Unlimited, Rights: acl.List,
		Help: "list the replica servers that are refused or have no assignments yet, with the reasons",
	})
	NodeReplace = message(Spec{
		Name: "node.replace", Args: "ADDR", Min: 1, Max: 1, Rights: acl.Control,
		Help: "declare the old disk of a server that started empty lost, and rebuild its replicas",
	})
	NodeForget = message(Spec{
		Name: "node.forget", Args: "ADDR|ID", Min: 1, Max: 1, Rights: acl.Control,
		Help: "remove a node that is permanently gone and holds no replicas",
	})
)

// swapRights are the rights needed for a swap: those for renaming a table and for changing its settings.
const swapRights = acl.Create | acl.Drop | acl.Metadata

// Commands about tables.
var (
	TableSwapPlan = document[ops.Swap](Spec{
		Name: "table.swap-plan", Args: "TABLE TABLE [TOKEN]", Min: 2, Max: 3, Rights: swapRights, Tables: 2,
		Help: "dry run of table.swap: describe the swap and return its token, as JSON",
	})
	// TableSwap is safe to retry, because its token specifies which table should get which name.
	TableSwap = document[ops.Swap](Spec{
		Name: "table.swap", Args: "TABLE TABLE TOKEN", Min: 3, Max: 3, Rights: swapRights, Tables: 2,
		Help: "exchange the names of two tables; each token is applied only once",
	})
)

// Commands about shards.
var (
	ShardList = listing[ops.ShardList](Spec{
		Name: "shard.list", Args: "[TABLE]", Max: 1, Rights: acl.List,
		Help: "list the slots, size, leader and replicas of each shard, including those of dropped tables",
	})
	// ShardSplit is never retried, because a retry could split the shard a second time.
	ShardSplit = message(Spec{
		Name: "shard.split", Args: "TABLE.SHARD [SLOT|cancel]", Min: 1, Max: 2, Rights: acl.Control, Once: true,
		Help: "move the upper half of a shard, or its slots from SLOT on, to a new shard",
	})
	ShardProgress = document[[]ops.Progress](Spec{
		Name: "shard.progress", Rights: acl.List,
		Help: "list the shards that cannot commit and the replicas that are lagging, as JSON",
	})
	ShardRecover = message(Spec{
		Name: "shard.recover", Args: "all|TABLE|TABLE.SHARD [yes]", Min: 1, Max: 2, Rights: acl.Control,
		Help: "rebuild shards that have permanently lost their quorum from the best remaining replica; may lose writes",
	})
	RepairStatus = listing[ops.RepairStatus](Spec{
		Name: "repair.status", Max: Unlimited, Rights: acl.List,
		Help: "list the unhealthy shards and the state of their repair",
	})
	BalancePlan = listing[ops.BalancePlan](Spec{
		Name: "balance.plan", Max: Unlimited, Rights: acl.List,
		Help: "show what the balancer would move at the meta level lively, without moving anything",
	})
)

// Commands about the meta servers and the cluster as a whole.
var (
	MetaList = listing[ops.MetaList](Spec{
		Name: "meta.list", Max: Unlimited, Rights: acl.List,
		Help: "list the meta servers and show which is the leader",
	})
	ZoneStatus = document[ops.Topology](Spec{
		Name: "zone.status", Rights: acl.List,
		Help: "show the zones, the links between them, and slow or busy nodes, as JSON",
	})
	LivePercentage = document[int](Spec{
		Name: "meta.live_percentage", Max: Unlimited, Rights: acl.List,
		Help: "show the percentage of known replica servers that are alive",
	})
	MetaAdd = message(Spec{
		Name: "meta.add", Args: "ADDR", Min: 1, Max: 1, Rights: acl.Control,
		Help: "add a meta server to the group; afterwards, start it with meta.join",
	})
	MetaRemove = message(Spec{
		Name: "meta.remove", Args: "ADDR|REPLICA-ID", Min: 1, Max: 1, Rights: acl.Control,
		Help: "remove a meta server from the group, whether it is running or not",
	})
	Setting = listing[ops.SettingList](Spec{
		Name: "setting", Args: "[NAME [VALUE|default]]", Max: 2, Rights: acl.Control,
		Help: "show or change cluster settings",
	})
	CatalogMerge = message(Spec{
		Name: "catalog.merge", Args: "[ADDR...] [yes]", Max: Unlimited, Rights: acl.Control,
		Help: "restore lost catalog entries from replica servers; without an address, from all refused servers",
	})
	EventList = document[[]ops.Event](Spec{
		Name: "event.list", Max: Unlimited, Rights: acl.List,
		Help: "show the cluster's event timeline as JSON, newest first",
	})
	UpgradeStatus = listing[ops.VersionList](Spec{
		Name: "upgrade.status", Max: Unlimited, Rights: acl.List,
		Help: "show the version and release level of every server",
	})
	UpgradeFinalize = message(Spec{
		Name: "upgrade.finalize", Max: Unlimited, Rights: acl.Control,
		Help: "raise the release level to the highest that all servers support; no server can be downgraded afterwards",
	})
	ClockList = listing[ops.ClockList](Spec{
		Name: "clock.list", Max: Unlimited, Rights: acl.List,
		Help: "show how far each server's clock is ahead of the cluster's time",
	})
	ClockFollow = message(Spec{
		Name: "clock.follow", Max: Unlimited, Rights: acl.Control,
		Help: "set the cluster's time to the servers' clocks immediately, after they have all jumped to the correct time",
	})
	UDFPut = message(Spec{
		Name: "udf.put", Args: "FILE SOURCE", Min: 2, Max: 2, Rights: acl.Metadata,
		Help: "store a Lua module, or remove it if SOURCE is empty; called by replica servers",
	})
)

// Commands about access control.
var (
	// AccessShow's reply is parsed strictly, because ignoring an unknown field could misrepresent a user's
	// rights.
	AccessShow = declare(Command[*acl.Rules]{Spec: Spec{
		Name: "access.show", Max: Unlimited, Rights: acl.Grant,
		Help: "show the users, roles and grants, as JSON",
	}, render: (*acl.Rules).Text, parse: parseRules, exact: true})
	AccessChange = message(Spec{
		Name: "access.change", Args: "CHANGE", Min: 1, Max: 1, Rights: acl.Grant,
		Help: "change users, roles or grants; CHANGE is generated by the shell",
	})
	HidesContents = document[bool](Spec{
		Name: "console.hides-contents", Max: Unlimited, Rights: acl.List,
		Help: "show whether the setting hide_contents is on",
	})
)

// Commands about backups and bulk loads. They transfer records to and from locations that the caller
// specifies, so the commands that start a job also require rights on the records.
var (
	// BackupCreate replies with the id of the backup. It is never retried, because an additional backup would
	// cause an older one to be deleted.
	BackupCreate = message(Spec{
		Name: "backup.create", Args: "NAME URL every=SECONDS|- keep=N|- [TABLE...]", Min: 4, Max: Unlimited, Rights: acl.Control | acl.Read, Once: true,
		Help: "back up the given tables, or all tables, once or repeatedly",
	})
	BackupPlans = document[[]plan.Status](Spec{
		Name: "backup.plans", Max: Unlimited, Rights: acl.List,
		Help: "list the backup plans, as JSON",
	})
	BackupCancel = message(Spec{
		Name: "backup.cancel", Args: "NAME", Min: 1, Max: 1, Rights: acl.Control,
		Help: "cancel a backup plan and its running backup; completed backups are kept",
	})
	BackupList = document[[]plan.Summary](Spec{
		Name: "backup.list", Args: "URL", Min: 1, Max: 1, Rights: acl.Control,
		Help: "list the backups at a location, as JSON",
	})
	BackupPlace = document[plan.Place](Spec{
		Name: "backup.place", Args: "URL", Min: 1, Max: 1, Rights: acl.Control,
		Help: "show the history of tables and plans that is recorded at a backup location, as JSON",
	})
	BackupUnprotected = document[[]plan.Unprotected](Spec{
		Name: "backup.unprotected", Max: Unlimited, Rights: acl.List,
		Help: "list the tables whose change archives have no base backup, as JSON",
	})
	BackupCoverage = document[plan.Coverage](Spec{
		Name: "backup.coverage", Max: Unlimited, Rights: acl.List,
		Help: "list the newest backups that could be restored now, and the protection of each table, as JSON",
	})
	// BackupRestore replies with the id of the new table. It is safe to retry, because the existing table
	// prevents a second restore.
	BackupRestore = document[int32](Spec{
		Name: "backup.restore", Args: restoreArgs, Min: 6, Max: 7, Rights: acl.Control | acl.Read | acl.Create,
		Help: "create a table from a backup, and replay its archived changes up to a given time",
	})
	BackupCheck = document[plan.Preview](Spec{
		Name: "backup.check", Args: restoreArgs, Min: 6, Max: 7, Rights: acl.Control,
		Help: "dry run of backup.restore: show how far the table's changes are archived, as JSON",
	})
	// BackupScan waits one second for its result. If the result is Unscanned, the search continues in the
	// background, and the client repeats the command.
	BackupScan = document[plan.Reach](Spec{
		Name: "backup.scan", Args: "URL BACKUP TABLE until=MS|-", Min: 4, Max: 4, Rights: acl.Control,
		Help: "search for gaps in an archive that is too long for backup.check, and show the progress as JSON",
	})
	BackupUsers = document[plan.Users](Spec{
		Name: "backup.users", Args: "URL BACKUP look|add", Min: 3, Max: 3, Rights: acl.Grant,
		Help: "list the users and roles in a backup of all tables, as JSON; add creates those whose names are free",
	})
	BackupRestores = document[[]plan.Restore](Spec{
		Name: "backup.restores", Max: Unlimited, Rights: acl.List,
		Help: "list the tables that are being restored, as JSON",
	})
	BackupAbandon = message(Spec{
		Name: "backup.abandon", Args: "TABLE", Min: 1, Max: 1, Rights: acl.Control,
		Help: "abort a restore and remove its table",
	})
	// BulkLoadStart is never retried, because a second load would overwrite what clients have written since the
	// first.
	BulkLoadStart = message(Spec{
		Name: "bulk_load.start", Args: "TABLE JSON", Max: Unlimited, Rights: acl.Control | acl.Read | acl.Write, Once: true,
		Help: "load files generated by pegasus-spark; JSON is an object with url and data_version",
	})
	BulkLoadList = document[[]ops.TableLoad](Spec{
		Name: "bulk_load.list", Max: Unlimited, Rights: acl.List,
		Help: "show the most recent bulk load of each table, as JSON",
	})
)

// WhoAmI is answered by the server that receives it, and requires no rights. The help command does not list
// it.
var WhoAmI = Command[ops.Identity]{Spec: Spec{Name: "whoami"}, exact: true}

func parseRules(text string) (*acl.Rules, error) {
	rules, err := acl.ParseRules(text)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the access rules; is this program older than the servers? %w", err)
	}
	return rules, nil
}

const restoreArgs = "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|- [extend_ttl=SECONDS|clear_ttl]"
