package console

import (
	"strings"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
)

// Register adds the remote commands of a replica server. Add new commands to this list, and also to
// needs.Command if they require a right other than Control.
func (c *Console) Register(r *remotecmd.Registry) {
	for _, cmd := range []remotecmd.Command{
		{Name: "perf-counters", Help: "all counters as JSON", Run: c.counters(func(string, string) bool { return true })},
		{Name: "perf-counters-by-substr", Args: "text...", Help: "counters whose name contains one of the texts",
			Run: c.counters(strings.Contains)},
		{Name: "perf-counters-by-prefix", Args: "text...", Help: "counters whose name starts with one of the texts",
			Run: c.counters(strings.HasPrefix)},
		{Name: "perf-counters-by-postfix", Args: "text...", Help: "counters whose name ends with one of the texts",
			Run: c.counters(strings.HasSuffix)},
		{Name: "flush-log", Help: "flush the log (no effect, because the log is not buffered)",
			Run: func([]string) (string, error) { return "Flush done.", nil }},
		{Name: "reset-log-start-level", Args: "[debug|info|warning|error]",
			Help: "change the log level; without an argument, restore the configured level", Run: c.resetLogLevel},
		{Name: "replica.query-compact", Args: "[table[.shard]...]", Help: "state of manual compactions", Run: c.onReplicas(c.queryCompact)},
		{Name: "replica.query-app-envs", Args: "[table[.shard]...]", Help: "effective table settings (envs), per replica",
			Run: c.onReplicas(queryEnvs)},
		{Name: "replica.hot-clients", Args: "[table[.shard]...]",
			Help: "client machines that sent the most requests in the last few seconds, per replica",
			Run:  c.onReplicas(hotClients)},
		{Name: "replica.hot-keys", Args: "[table[.shard]...]",
			Help: "hottest hash keys in the last few seconds, per replica", Run: c.onReplicas(hotKeys)},
		{Name: "replica.bulk-loads", Help: "bulk load progress of the replicas on this server", Run: c.bulkLoads},
		{Name: "replica.ingest", Args: "JSON", Help: "used by meta servers: order shards to ingest a staged bulk load",
			Run: c.ingest},
		{Name: "replica.duplications", Help: "duplication progress of the shards that this server leads",
			Run: c.duplications},
		{Name: "replica.rates", Args: "[table[.shard]...]",
			Help: "requests and bytes per second for each replica, busiest first", Run: c.onReplicas(rates)},
		{Name: "replica.heat", Args: "minutes [table]", Help: "request counts for the given number of minutes (up to a " +
			"day), by table or by range of one table", Run: c.heat},
		{
			Name: "replica.jobs", Run: c.jobs,
			Help: "this server's background work as JSON: running and queued jobs, their progress, and pauses in favour of " +
				"client requests",
		},
		{Name: "server-stat", Help: "number of replicas and leaders on this server", Run: c.stat},
		{
			Name: "replica.checksum", Args: "[table.shard [timeout]]", Run: c.checksum,
			Help: "checksum of the live records of one replica, or of all; replicas of a shard at the same applied index " +
				"have equal checksums",
		},
		{
			Name: ops.CancelChecksumCommand, Args: "[table.shard]", Run: c.cancelChecksum,
			Help: "cancel a running replica.checksum for one replica, or for all",
		},
		{
			Name: "replica.clock", Run: c.showClocks,
			Help: "shards led by this server whose clock is ahead, which makes records with a TTL expire early",
		},
		{
			Name: "replica.set-clock-back", Args: "all|TABLE.SHARD yes", Run: c.setClocksBack,
			Help: "set back the clock of shards that are ahead; records that expired by the wrong clock are deleted permanently",
		},
		{
			Name: "replica.compare", Args: "[table.shard]", Run: c.compare,
			Help: "compare the replicas of the shards that this server leads; differences appear in the meta servers' " +
				"repair.status",
		},
		{
			Name: ops.UseCopyCommand, Args: "DIR", Run: c.useCopy,
			Help: "rebuild a damaged replica from the retained copy that doctor reports, plus its own raft log",
		},
		{
			Name: "replica.empty-trash", Args: "yes", Run: c.emptyTrash,
			Help: "permanently delete the replicas in trash/ now, instead of after a day",
		},
		{
			Name: ops.TrashCommand, Args: "list|delete NAME", Run: c.trash,
			Help: "used by meta servers: list the replicas in trash/ as JSON, or permanently delete one",
		},
		{
			Name: ops.WaitingCompactionsCommand, Run: c.waitingCompactions,
			Help: "replicas whose requested compaction is waiting for disk space",
		},
		{
			Name: ops.AddDiskCommand, Args: "[TAG:]DIR",
			Run: addDiskWith(c.o.Host.AddDisk), DryRun: addDiskWith(c.o.Host.CheckAddDisk),
			Help: "add an empty directory as a disk for replicas; prints its tag",
		},
		{
			Name: ops.RemoveDiskCommand, Args: "TAG [give-up]",
			Run: removeDiskWith(c.o.Host.RemoveDisk), DryRun: removeDiskWith(c.o.Host.CheckRemoveDisk),
			Help: "move all replicas off a disk, or abandon the replicas of a failed disk; prints how many remain",
		},
		{
			Name: ops.MoveToDiskCommand, Args: "TABLE_ID.SHARD TAG",
			Run: moveToDiskWith(c.o.Host.Move), DryRun: moveToDiskWith(c.o.Host.CheckMove),
			Help: "move a replica to another disk of this server; prints 1 while the move is in progress, then 0",
		},
	} {
		r.Add(cmd)
	}
}
