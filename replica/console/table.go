package console

import (
	"strings"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
)

// Register adds the remote commands of a replica server. A new command belongs in this list, and in
// needs.Command if it requires other rights than Control.
func (c *Console) Register(r *remotecmd.Registry) {
	for _, cmd := range []remotecmd.Command{
		{Name: "perf-counters", Help: "all counters as JSON", Run: c.counters(func(string, string) bool { return true })},
		{Name: "perf-counters-by-substr", Args: "text...", Help: "counters with one of the texts in their name", Run: c.counters(strings.Contains)},
		{Name: "perf-counters-by-prefix", Args: "text...", Help: "counters whose name begins so", Run: c.counters(strings.HasPrefix)},
		{Name: "perf-counters-by-postfix", Args: "text...", Help: "counters whose name ends so", Run: c.counters(strings.HasSuffix)},
		{Name: "flush-log", Help: "write out the log, which is never held back here", Run: func([]string) (string, error) { return "Flush done.", nil }},
		{Name: "reset-log-start-level", Args: "[debug|info|warning|error]", Help: "change the log level; without one, back to the configured", Run: c.resetLogLevel},
		{Name: "replica.query-compact", Args: "[table[.shard]...]", Help: "state of manual compactions", Run: c.onReplicas(c.queryCompact)},
		{Name: "replica.query-app-envs", Args: "[table[.shard]...]", Help: "envs in force, per replica", Run: c.onReplicas(queryEnvs)},
		{Name: "replica.hot-clients", Args: "[table[.shard]...]", Help: "machines that sent most requests in the last seconds, per replica", Run: c.onReplicas(hotClients)},
		{Name: "replica.hot-keys", Args: "[table[.shard]...]", Help: "hottest hash keys of the last seconds, per replica", Run: c.onReplicas(hotKeys)},
		{Name: "replica.bulk-loads", Help: "how far the replicas here are with their bulk loads", Run: c.bulkLoads},
		{Name: "replica.ingest", Args: "JSON", Help: "for meta servers: the shards that have staged a bulk load", Run: c.ingest},
		{Name: "replica.duplications", Help: "how far the shards led here are that are sent to other clusters", Run: c.duplications},
		{Name: "replica.rates", Args: "[table[.shard]...]", Help: "requests and bytes per second of replicas, busiest first", Run: c.onReplicas(rates)},
		{Name: "replica.heat", Args: "minutes [table]", Help: "requests of the last minutes, up to a day, by table, or by ranges of one", Run: c.heat},
		{
			Name: "replica.jobs", Run: c.jobs,
			Help: "background work of this server as JSON: running and queued jobs, their progress, and the pauses for clients",
		},
		{Name: "server-stat", Help: "replicas held and led", Run: c.stat},
		{
			Name: "replica.checksum", Args: "[table.shard [timeout]]", Run: c.checksum,
			Help: "digest of the live records of one replica, or of all: equal on all replicas of a shard at the same applied index",
		},
		{
			Name: ops.CancelChecksumCommand, Args: "[table.shard]", Run: c.cancelChecksum,
			Help: "stop the running replica.checksum of one replica, or of each",
		},
		{
			Name: "replica.clock", Run: c.showClocks,
			Help: "shards led here whose clock is ahead, so that records with a TTL end early",
		},
		{
			Name: "replica.set-clock-back", Args: "all|TABLE.SHARD yes", Run: c.setClocksBack,
			Help: "set the clock of such shards back; what had expired by it is deleted for good",
		},
		{
			Name: "replica.compare", Args: "[table.shard]", Run: c.compare,
			Help: "have the shards that this server leads compared now; those that differ are in repair.status of the metas",
		},
		{
			Name: ops.UseCopyCommand, Args: "DIR", Run: c.useCopy,
			Help: "rebuild a damaged replica from the kept copy that doctor names, and from its own raft log",
		},
		{
			Name: "replica.empty-trash", Args: "yes", Run: c.emptyTrash,
			Help: "delete the replicas in trash/ for good, without waiting for their day to end",
		},
		{
			Name: ops.TrashCommand, Args: "list|delete NAME", Run: c.trash,
			Help: "for meta servers: list the replicas in trash/ as JSON, or delete one for good",
		},
		{
			Name: ops.WaitingCompactionsCommand, Run: c.waitingCompactions,
			Help: "replicas whose requested compaction lacks disk space",
		},
		{
			Name: ops.AddDiskCommand, Args: "[TAG:]DIR", Run: c.addDiskCommand,
			Help: "take an empty directory into use for replicas; prints its tag",
		},
		{
			Name: ops.RemoveDiskCommand, Args: "TAG [give-up]", Run: c.removeDisk,
			Help: "move the replicas off a disk, or give up those of a failed one; prints how many are left",
		},
		{
			Name: ops.MoveToDiskCommand, Args: "TABLE_ID.SHARD TAG", Run: c.moveToDisk,
			Help: "move a replica to another disk of this server; prints 1 until it is there, then 0",
		},
	} {
		r.Add(cmd)
	}
}
