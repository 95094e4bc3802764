package cli

import (
	"slices"
	"strings"
)

// Elsewhere lists commands of other tools that do not exist in this shell. Each row gives either the
// equivalent Arion command (Here) or an explanation (Reason). docs/reference/shell.md has the corresponding
// list for the Pegasus tools.
var Elsewhere = []struct{ Words, Here, Reason string }{
	// Commands of other stores, SQL and redis-cli that are too different from ours for a spelling suggestion.
	{Words: "put insert write hset", Here: "set"},
	{Words: "setex", Here: "set with a ttl_in_seconds"},
	{Words: "pexpire expireat", Here: "expire"},
	{Words: "pttl expiretime", Here: "ttl"},
	{Words: "slowlog", Here: "slow_log"},
	{Words: "read hget", Here: "get"},
	{Words: "exists", Here: "exist"},
	{Words: "rm remove", Here: "del"},
	{Words: "hdel", Here: "multi_del"},
	{Words: "mset", Here: "multi_set"},
	{Words: "mget hmget", Here: "multi_get"},
	{Words: "hgetall", Here: "multi_get <hash_key>"},
	{Words: "hkeys", Here: "multi_get_sortkeys"},
	{Words: "hlen", Here: "sortkey_count"},
	{Words: "incrby hincrby", Here: "incr"},
	{Words: "decr", Here: "incr with a negative number"},
	{Words: "cas", Here: "check_and_set"},
	{Words: "find search filter aggregate", Here: "select or query"},
	{Words: "auth login",
		Reason: "log in when you start the shell: with --cert, --user, ARION_TOKEN, or a profile of ctx add"},
	{Words: "scard llen zcard strlen", Here: "sortkey_count, which counts the records under a hash key"},
	{Words: `lpush rpush lpop rpop lrange sadd srem smembers sismember zadd zrem zrange zscore xadd`,
		Reason: "there are no lists and sets: a hash key holds records in the order of their sort keys; multi_set, multi_get_range and multi_del work on them"},
	{Words: "subscribe psubscribe publish", Reason: "the changes command prints every change to a table"},
	{Words: "multi exec watch_keys begin commit txn transact", Here: "transaction"},
	{Words: "it next", Here: "more"},
	{Words: "keys", Here: "scan --no_value"},
	{Words: "dbsize", Here: "count_data"},
	{Words: "truncate truncate_table flushall flushdb", Here: "clear_data"},
	{Words: "load", Here: "import"},
	{Words: "migrate", Here: "copy_redis, copy_cluster, copy_aerospike, copy_oxia or import"},
	{Words: "start serve server", Reason: "arion onebox starts a whole cluster on this machine; arion meta and arion replica start one server each"},
	{Words: "dump unload", Here: "export"},
	{Words: "cp copy", Here: "copy_data"},
	{Words: "list tables", Here: "table list"},
	{Words: "show", Reason: "in Arion, use show tables, or table show <table>"},
	{Words: "create_table", Here: "table create"},
	{Words: "drop_table", Here: "table drop"},
	{Words: "alter", Reason: "a table has no declared columns; envs set changes its settings, table rename its name, " +
		"and table replicas its replica count"},
	{Words: "mv", Here: "table rename"},
	{Words: "stat stats", Here: "table stat"},
	{Words: "leader", Here: "shard lead"},
	{Words: "move", Here: "shard lead, or balance"},
	{Words: "split", Here: "table double for more partitions, or shard split for a shard that has grown too large"},
	{Words: "partition", Here: "table partitions or shard list; shards are the unit of moving, splitting and repair"},
	{Words: "servers", Here: "node list"},
	{Words: "drain", Here: "node drain"},
	{Words: "ping", Here: "cluster status"},
	{Words: "status", Here: "cluster status, or doctor"},
	{Words: "info", Here: "cluster info, or top"},
	{Words: "health check", Here: "doctor"},
	{Words: "monitor", Here: "top"},
	{Words: "hotkeys", Here: "hot_keys"},
	// psql and mongosh.
	{Words: `\conninfo`, Here: "config show"},
	{Words: `\copy`, Here: "import or export"},
	{Words: `\password`, Here: "user passwd"},
	{Words: `\pset \a`, Here: "output or pager"},
	{Words: `\timing`, Reason: "the footer of each result shows how long the command took, unless you pass -q"},
	{Words: `\watch`, Here: "watch"},
	{Words: `\!`, Reason: "Ctrl-Z suspends the shell"},
	{Words: "db", Here: "select, set, update or delete"},
	{Words: "where",
		Reason: "at the prompt, a statement ends at the end of the line; end the line with a backslash to continue it"},
	{Words: "arion", Reason: "within the shell, leave out the word arion"},
	// The Pegasus tools.
	{Words: "add_backup_policy modify_backup_policy enable_backup_policy", Here: "backup create <url> <table> --every 24h"},
	{Words: "backup", Reason: "backup create takes a backup, or schedules regular backups with --every"},
	{Words: "ls_backup_policy query_backup_policy query_backup_status", Here: "backup plans"},
	{Words: "disable_backup_policy", Here: "backup cancel"},
	{Words: "restore_app restore", Here: "backup restore"},
	{Words: "query_restore_status", Here: "job list"},
	{Words: "set_dup_fail_mode",
		Reason: "changes are kept until the other cluster accepts them; dup ls shows why they are delayed"},
	{Words: "table_migrator", Here: "dup add"},
	{Words: "local_get sst_dump mlog_dump rdb_value_hex2str", Reason: "arion offline --help: it reads the files of a stopped node"},
	{Words: "add_disk", Here: "node add_disk"},
	{Words: "disk_migrate", Here: "node move_to_disk"},
	{Words: "disk_balance", Reason: "each node balances the free space of its disks automatically"},
	{Words: "recover",
		Reason: "the meta servers replicate the catalog in their own raft group; shard recover rebuilds individual " +
			"shards, and arion meta recover rebuilds the meta servers' group"},
	{Words: "partition_split", Reason: "table double is synchronous, so there is nothing to query or pause"},
	{Words: "local_partition_split", Reason: "shard split splits a shard while it stays online"},
	{Words: "nodes_balancer", Reason: "cluster level lively enables balancing; cluster plan shows what would move"},
	{Words: "nodes_migrator", Reason: "node drain moves everything off a node"},
	{Words: "data_version", Reason: "stored values have only one format version; arion offline shows it"},
	{Words: "add_compaction_operation",
		Reason: "set the rules with envs set user_specified_compaction, if the server supports them"},
	{Words: "encoding", Reason: "give the encoding as a prefix of each argument: hex:, b64:, i64:, file:; --hex and " +
		"--b64 select the output encoding"},
	{Words: "compression", Reason: "values are stored as given; the storage engine compresses them automatically"},
	{Words: "node_stat", Reason: "top -n 1 shows the load of each node, and node list -d shows what each node stores"},
	{Words: "clear cls", Reason: "Ctrl-L clears the screen"},
	{Words: "convert", Reason: "key encode and key decode turn keys into bytes and back"},
}

// AdviceFor returns advice on what to use instead of another tool's command, or "" if word is not a known
// command of another tool.
func AdviceFor(word string) string {
	if strings.HasPrefix(word, "db.") { // as in db.orders.find()
		word = "db"
	}
	word = strings.Replace(word, "\t", `\t`, 1) // the parser has decoded the escape in \timing
	word = strings.ReplaceAll(strings.ToLower(word), "-", "_")
	for _, e := range Elsewhere {
		switch {
		case !slices.Contains(strings.Fields(e.Words), word):
		case e.Here != "":
			return "in Arion, use " + e.Here
		default:
			return e.Reason
		}
	}
	return ""
}
