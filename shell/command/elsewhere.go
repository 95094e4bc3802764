package command

import (
	"slices"
	"strings"
)

// elsewhere has the words of other tools that are no commands here, each row with the
// command that does the same or with the reason why none does. docs/shell.md has the
// list of the Pegasus tools for people.
var elsewhere = []struct{ words, here, reason string }{
	// Other stores, SQL and redis-cli, where the letters do not tell.
	{words: "put insert write hset", here: "set"},
	{words: "setex", here: "set with a ttl_in_seconds"},
	{words: "pexpire expireat", here: "expire"},
	{words: "pttl expiretime", here: "ttl"},
	{words: "slowlog", here: "slow_log"},
	{words: "read hget", here: "get"},
	{words: "exists", here: "exist"},
	{words: "delete rm remove", here: "del"},
	{words: "hdel", here: "multi_del"},
	{words: "mset", here: "multi_set"},
	{words: "mget hmget", here: "multi_get"},
	{words: "hgetall", here: "multi_get <hash_key>"},
	{words: "hkeys", here: "multi_get_sortkeys"},
	{words: "hlen", here: "sortkey_count"},
	{words: "incrby hincrby", here: "incr"},
	{words: "decr", here: "incr with a negative number"},
	{words: "cas", here: "check_and_set"},
	{words: "select", reason: "here it is scan, or use <table> to go to another table"},
	{words: "auth", reason: "who you are is said when the shell starts: --cert, or a context of ctx add"},
	{words: "scard llen zcard strlen", here: "sortkey_count, as the values of a hash key are records with sort keys"},
	{words: `lpush rpush lpop rpop lrange sadd srem smembers sismember zadd zrem zrange zscore xadd`,
		reason: "there are no lists and sets: a hash key holds records in the order of their sort keys; multi_set, multi_get_range and multi_del work on them"},
	{words: "subscribe psubscribe publish", reason: "changes follows what becomes of a table's records"},
	{words: "multi exec watch_keys", here: "check_and_mutate"},
	{words: "keys", here: "scan --no_value"},
	{words: "dbsize", here: "count_data"},
	{words: "truncate truncate_table flushall flushdb", here: "clear_data"},
	{words: "load", here: "import"},
	{words: "dump unload", here: "export"},
	{words: "cp copy", here: "copy_data"},
	{words: "list tables", here: "table list"},
	{words: "show", here: "table list, or table show <table>"},
	{words: "create_table", here: "table create"},
	{words: "drop_table", here: "table drop"},
	{words: "mv", here: "table rename"},
	{words: "stat stats", here: "table stat"},
	{words: "leader", here: "shard lead"},
	{words: "move", here: "shard lead, or balance"},
	{words: "split", here: "table double for more partitions, or shard split for data that grew"},
	{words: "partition", here: "table partitions, or shard list: what moves, splits and is repaired are shards"},
	{words: "servers", here: "node list"},
	{words: "drain", here: "node drain"},
	{words: "ping", here: "cluster status"},
	{words: "status", here: "cluster status, or doctor"},
	{words: "info", here: "cluster info, or top"},
	{words: "health check", here: "doctor"},
	{words: "monitor", here: "top"},
	{words: "hotkeys", here: "hot_keys"},
	// The Pegasus tools.
	{words: "add_backup_policy modify_backup_policy enable_backup_policy", here: "backup create <url> <table> --every 24h"},
	{words: "backup", reason: "backup create makes one, or a plan with --every"},
	{words: "ls_backup_policy query_backup_policy query_backup_status", here: "backup plans"},
	{words: "disable_backup_policy", here: "backup cancel"},
	{words: "restore_app restore", here: "backup restore"},
	{words: "query_restore_status", here: "job list"},
	{words: "set_dup_fail_mode", reason: "changes wait until the other cluster takes them; dup ls says why it does not"},
	{words: "table_migrator", here: "dup add"},
	{words: "local_get sst_dump mlog_dump rdb_value_hex2str", reason: "arion offline --help: it reads the files of a stopped node"},
	{words: "add_disk", here: "node add_disk"},
	{words: "disk_migrate", here: "node move_to_disk"},
	{words: "disk_balance", reason: "a node evens out the free space of its disks by itself"},
	{words: "recover",
		reason: "the meta servers keep the catalog in a raft group of their own; shard recover forms single shards anew, arion meta recover the metas"},
	{words: "partition_split", reason: "table double has done it when it answers, so there is nothing to ask about or to pause"},
	{words: "local_partition_split", reason: "shard split divides data while it is served"},
	{words: "nodes_balancer", reason: "cluster level lively balances; cluster plan shows what it would move"},
	{words: "nodes_migrator", reason: "node drain moves everything off a node"},
	{words: "data_version", reason: "there is one version of stored values; arion offline shows it"},
	{words: "add_compaction_operation", reason: "envs set user_specified_compaction takes the rules, where the server supports them"},
	{words: "encoding", reason: "every argument says its own form: hex:, b64:, i64:, file:; --hex and --b64 choose the output"},
	{words: "compression", reason: "values are stored as they are given; storage compresses by itself"},
	{words: "node_stat", reason: "top -n 1 shows the load of each node, node list -d what it holds"},
	{words: "clear", reason: "Ctrl-L clears the screen"},
	{words: "convert", reason: "key encode and key decode turn keys into bytes and back"},
}

// adviceFor returns what to use instead of another tool's command, or "" for an unknown word.
func adviceFor(word string) string {
	word = strings.ReplaceAll(strings.ToLower(word), "-", "_")
	for _, e := range elsewhere {
		switch {
		case !slices.Contains(strings.Fields(e.words), word):
		case e.here != "":
			return "here it is " + e.here
		default:
			return e.reason
		}
	}
	return ""
}
