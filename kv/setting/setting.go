// Package setting describes what can be set for a table ("app envs" in the tools
// of Apache Pegasus): each setting's name, form, default and meaning, and the one
// parser of its values. Meta servers refuse what does not parse, replica servers
// act on what the parser returns, and the shell and docs/reference/table-settings.md list
// the same table.
//
// The catalog stores settings as a map of strings, which [Parse] turns into [Values]. A new setting
// needs a field in Values, an entry in [All], a [SwapRule] and an [Access]. Defaults are given as text and
// go through the same parser, so the documented default is always the effective one.
package setting

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Setting describes one setting.
type Setting struct {
	Name    string
	Form    string // what values look like
	Default string // the value where none is set; empty = none
	Meaning string
	// parse puts a text into its place in Values, or changes nothing.
	parse func(*Values, string) error
}

// Names that are written by servers, too.
const (
	CompactDisabled   = "manual_compact.disabled"
	CompactMaxRunning = "manual_compact.max_concurrent_running_count"
	CompactOnce       = "manual_compact.once.trigger_time"
	CompactOnceBottom = "manual_compact.once.bottommost_level_compaction"
	CompactOnceLevel  = "manual_compact.once.target_level"
	CompactOnceTTL    = "manual_compact.once.default_ttl"
	DefaultTTLName    = "default_ttl"
	MaxValueSize      = "replica.max_value_size"
	MultiGetRows      = "replica.multi_get_max_rows"
	AuditName         = "audit"
	KeepChanges       = "changes.keep"
	PartitioningKey   = "ikv.partitioning_key"
	ReportExpiries    = "changes.expiries"
	KeepOldValues     = "changes.old_values"
	PrimaryKey        = "ikv.primary_key"
	KeyOrderName      = "storage.key_order"
	ModelName         = "storage.model"
	PythonShardsName  = "storage.python_shards"
	ArchiveChanges    = "changes.archive"
	BulkLoadName      = "storage.bulk_load"
	ChargeWork        = "replica.charge_work"
	DenyClients       = "replica.deny_client_request"
	DuplicateTo       = "duplicate.to"
	IndexesName       = "bins.indexes"
	NamedAt           = "storage.named_at"
	RestoredFrom      = "storage.restored_from"
	Shards            = "storage.shards"
	UsageScenario     = "rocksdb.usage_scenario"
	ValidateHash      = "replica.split.validate_partition_hash"
)

const (
	boolForm     = "true or false"
	bottomForm   = "force or skip"
	levelForm    = "-1"
	throttleForm = "N*delay*MS, N*reject*MS, or both with a comma"
)

// All lists the settings in the order of their names.
var All = []Setting{
	{AuditName, "none, writes or all", "none", "which record requests are written to the audit log, with user, " +
		"address, operation and hash key; rejected requests are included",
		into(audited, func(v *Values) *Audited { return &v.Audit })},
	{IndexesName, "JSON list of objects with name, set, bin, type and of", "",
		"the secondary indexes of a table of the bins model; set by Aerospike clients",
		into(indexes, func(v *Values) *[]Index { return &v.Indexes })},
	{"business.info", "text", "", "a free-form note, such as who owns the table; it has no effect",
		func(*Values, string) error { return nil }},
	{ArchiveChanges, "URL as for backup create", "", "the location to which changes are archived, so that a backup " +
		"in that location can be restored to any point in time; requires changes.keep",
		into(verbatim, func(v *Values) *string { return &v.Changes.Archive })},
	{ReportExpiries, boolForm, "false",
		"report expired records in the change feed; only for the records model, and requires changes.keep",
		into(boolean, func(v *Values) *bool { return &v.Changes.Expiries })},
	{KeepChanges, "seconds, 0 = none", "0", "how long the change feed retains each change; 0 disables the feed",
		into(seconds, func(v *Values) *time.Duration { return &v.Changes.Keep })},
	{"changes.max_bytes", "bytes or a size, 1MB to 1024GB", "1073741824",
		"maximum disk space for the change feed in each shard; above this limit, the oldest changes are deleted",
		into(size[uint64](1<<20, 1<<40), func(v *Values) *uint64 { return &v.Changes.MaxBytes })},
	{KeepOldValues, boolForm, "false", "include the record's previous value with each change in the feed; only for " +
		"the records model, and requires changes.keep",
		into(boolean, func(v *Values) *bool { return &v.Changes.OldValues })},
	{DefaultTTLName, "seconds, 0 = none", "0",
		"the TTL for records that are written without one",
		into(number[uint32](0, maxInt32), func(v *Values) *uint32 { return &v.DefaultTTL })},
	{DuplicateTo, "JSON list of objects with id, metas, table, certs, paused, pegasus_id, no_copy, name and filter", "",
		"the tables in other clusters to which all changes are sent; set by `dup add`",
		into(ParseDuplications, func(v *Values) *[]Duplication { return &v.Duplicates })},
	{PartitioningKey, "name of a field", "",
		"a field that IKV clients must include in every write of a document; it does not affect where the document is stored",
		func(*Values, string) error { return nil }},
	{PrimaryKey, "name of a field", "", "the field that IKV clients use as the primary key of a document",
		func(*Values, string) error { return nil }},

	{CompactDisabled, boolForm, "false", "stop any manual compactions in progress, and do not start new ones",
		into(boolean, func(v *Values) *bool { return &v.Compaction.Disabled })},
	{CompactMaxRunning, "a number from 0", "", "maximum number of the table's replicas that a node compacts manually " +
		"at the same time; the node's own limit also applies",
		into(number[int](0, maxInt32), func(v *Values) *int { return &v.Compaction.MaxRunning })},
	{CompactOnceBottom, bottomForm, "",
		"whether a one-time compaction rewrites the last level; if not set, it rewrites that level except for new files",
		into(bottom, func(v *Values) *Bottom { return &v.Compaction.Once.Bottom })},
	{CompactOnceTTL, "seconds@unix seconds", "", "the default_ttl that the one-time compaction with this trigger " +
		"time applies to records without a TTL; set automatically when the compaction is requested",
		into(ttlOrder, func(v *Values) *TTLOrder { return &v.Compaction.Once.TTL })},
	{CompactOnceLevel, levelForm, "-1",
		"has no effect, because the data size determines the level; accepted for compatibility with Pegasus tools", level},
	{CompactOnce, "unix seconds", "",
		"the time of a one-time compaction; a replica is skipped if its last compaction started after this time",
		into(number[int64](0, maxUnixSec), func(v *Values) *int64 { return &v.Compaction.Once.AtUnixSec })},
	{"manual_compact.periodic.bottommost_level_compaction", bottomForm, "", "whether the daily compaction rewrites the last level",
		into(bottom, func(v *Values) *Bottom { return &v.Compaction.Daily.Bottom })},
	{"manual_compact.periodic.target_level", levelForm, "-1",
		"has no effect, because the data size determines the level; accepted for compatibility with Pegasus tools", level},
	{"manual_compact.periodic.trigger_time", "times of day, such as 3:00,21:00", "",
		"run a compaction every day at these times, in the node's local time zone",
		into(timesOfDay, func(v *Values) *[]int { return &v.Compaction.Daily.Minutes })},

	{LeaderZones, "names of zones, with commas", "",
		"the preferred zones for shard leaders; a replica in another zone only leads while no replica in these zones can",
		into(zoneList, func(v *Values) *[]string { return &v.LeaderZones })},

	{RecordIndexesName, "JSON list of objects with name, paths and sort_key_prefix", "",
		"the secondary indexes of a table of the records model; set by the Go client's `CreateIndex`",
		into(ParseRecordIndexes, func(v *Values) *[]Index { return &v.RecordIndexes })},

	{RedisDatabase, "a number from 0 to 9999", "",
		"serve a table of the records model to Redis clients under this database number, which must be unique among tables",
		into(databaseNumber, func(v *Values) *string { return &v.Redis.Database })},
	{RedisMaxAge, "milliseconds", "0", "after READONLY, a connection's reads are served by the nearest replica if " +
		"its data is at most this old; 0 keeps reads linearizable",
		into(millis(0), func(v *Values) *time.Duration { return &v.Redis.MaxAge })},
	{RedisPipelines, "strict or key_by_key", "strict",
		"strict applies all commands of a connection in order; key_by_key only keeps the order of commands on the same key",
		into(across, func(v *Values) *Across { return &v.Redis.Pipelines })},
	{RedisTransactions, "strict or key_by_key", "strict",
		"strict runs MULTI, MSET and DEL atomically across all their keys; key_by_key is only atomic per key",
		into(across, func(v *Values) *Across { return &v.Redis.Transactions })},

	{"replica.backup_request_throttling", throttleForm, "",
		"rate limit for hedged reads, which go to a follower and may be stale, in requests per second",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Backup })},
	{ChargeWork, boolForm, "false",
		"count all bytes that queries examine and that writes store against the byte rate limits",
		into(boolean, func(v *Values) *bool { return &v.ChargeWork })},
	{DenyClients, "timeout, reconfig or standby, then *, then all, read or write", "", "reject requests: timeout " +
		"sends no reply, reconfig makes clients look for another leader, and standby returns an error",
		into(deny, func(v *Values) *Deny { return &v.Deny })},
	{MaxValueSize, "bytes or a size, 1KB to 16MB", "1048576",
		"maximum size of a value, and of all values in one request together; for ordered tables the default is 16MB",
		into(size(1<<10, LargestValue), func(v *Values) *int { return &v.MaxValueSize })},
	{MultiGetRows, "a number from 3000 to 1000000", "3000", "maximum number of records that one multi_get examines " +
		"and returns; it also applies when a Pegasus client requests no limit",
		into(number(3000, 1_000_000), func(v *Values) *int { return &v.MultiGetRows })},
	{"replica.read_throttling", throttleForm, "",
		"rate limit for reads, in requests per second; each batch of a scan counts as one request",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Read })},
	{"replica.read_throttling_by_size", "N, NK or NM, or N*reject*MS, with N*delay*MS before it if wanted", "",
		"rate limit for reads, in bytes per second",
		into(throttleOfReadBytes, func(v *Values) *Throttle { return &v.Throttling.ReadBytes })},
	{"replica.rocksdb_block_cache_enabled", boolForm, "true", "allow reads to populate the caches",
		into(negated, func(v *Values) *bool { return &v.Tuning.NoCacheFill })},
	{"replica.rocksdb_iteration_threshold_time_ms", "milliseconds, 0 = none", "30000", "maximum duration of a range read",
		into(millis(0), func(v *Values) *time.Duration { return &v.IterationTime })},
	{"replica.slow_query_threshold", "milliseconds from 20", "500",
		"requests that take longer than this are logged, with the duration of each stage",
		into(millis(minSlowMS), func(v *Values) *time.Duration { return &v.SlowQuery })},
	{ValidateHash, boolForm, "true",
		"has no effect, because keys of other partitions are always rejected; accepted for compatibility with Pegasus tools",
		into(boolean, func(*Values) *bool { return new(bool) })},
	{"replica.write_throttling", throttleForm, "", "rate limit for writes, in requests per second",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Write })},
	{"replica.write_throttling_by_size", throttleForm, "", "rate limit for writes, in bytes per second",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.WriteBytes })},

	{UsageScenario, "normal, prefer_write or bulk_load", "normal",
		"controls when RocksDB compacts; bulk_load disables automatic compaction",
		into(scenario, func(v *Values) *Scenario { return &v.Tuning.Scenario })},
	{"rocksdb.write_buffer_size", "bytes or a size, 16MB to 512MB", "",
		"the size at which a shard's buffer of recent writes is flushed to a file; if not set, the server chooses the size",
		into(size[uint64](16<<20, 512<<20), func(v *Values) *uint64 { return &v.Tuning.MemtableBytes })},
	{BulkLoadName, "JSON object", "", "the current or most recent bulk load; set by `bulk_load start`",
		into(ParseBulkLoad, func(v *Values) *BulkLoad { return &v.BulkLoad })},
	{"storage.compression", "lz4 or zstd", "lz4", "compression for the oldest files, applied when they are next " +
		"rewritten; zstd takes about a third less space for text, but doubles the cost of a get that misses the cache",
		into(word[Compression]("lz4", "zstd"), func(v *Values) *Compression { return &v.Tuning.Compression })},
	{KeyOrderName, "hierarchical or natural", "hierarchical", "the key order of an ordered table: hierarchical sorts " +
		"keys with fewer slashes first, and natural sorts by bytes; can only be set at creation",
		into(keyOrder, func(v *Values) *KeyOrder { return &v.KeyOrder })},
	{ModelName, "records, ordered or bins", "records", "the data model: bytes under a hash key and a sort key " +
		"(records), sorted keys (ordered), or named fields (bins); can only be set at creation",
		into(model, func(v *Values) *Model { return &v.Model })},
	{NamedAt, "unix milliseconds", "", "when a swap, a rename or a recall gave the table its name; a change feed " +
		"cannot start at an earlier time",
		into(number[uint64](0, 1000*maxUnixSec), func(v *Values) *uint64 { return &v.NamedAtMS })},
	{PythonShardsName, "merged or real", "merged", "how an ordered table appears to Oxia's Python client: as one " +
		"shard (merged), or as its partitions (real); can only be set at creation",
		into(word[PythonShards]("merged", "real"), func(v *Values) *PythonShards { return &v.PythonShards })},
	{RestoredFrom, "URL, backup, moment and table", "",
		"the backup from which the table was restored; set by `backup restore`",
		into(source, func(v *Values) *Source { return &v.Source })},
	{Shards, "a power of two, no more than partitions", "", "the initial number of shards; can only be set at " +
		"creation; the default is one for every two processors in the cluster, rounded down to a power of two, up to 64",
		into(powerOfTwo, func(v *Values) *int { return &v.Shards })},
	{rulesName, "JSON of ops with rules", "", "rules that delete matching records or change their TTL",
		into(compactionRules, func(v *Values) **Rules { return &v.Rules })},
}

// Find returns the setting of that name, or nil.
func Find(name string) *Setting {
	i := slices.IndexFunc(All, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return &All[i]
}

// Check returns an error, worded for the user, if the setting is unknown or the value invalid. It
// uses the same parser as Parse, so an accepted value is also understood there.
func Check(name, value string) error {
	s := Find(name)
	if s == nil {
		return fmt.Errorf("env %q is not supported", name)
	}
	return s.put(new(Values), value)
}

func (s *Setting) put(v *Values, text string) error {
	if err := s.parse(v, text); err != nil {
		return fmt.Errorf("value %q of env %q: %w; want %s", text, s.Name, err, s.Form)
	}
	return nil
}

// CheckAll checks a whole set in the order of names and returns the first fault.
func CheckAll(envs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(envs)) {
		if err := CheckNew(name, envs[name]); err != nil {
			return err
		}
	}
	return nil
}

// Parse converts a table's settings to Values, ignoring unknown names. The result is usable even
// with an error: an invalid value, which a newer meta server may have accepted, is reported and
// leaves its default in effect.
func Parse(envs map[string]string) (Values, error) {
	v := defaults
	var bad []error
	for i := range All {
		if text, ok := envs[All[i].Name]; ok {
			bad = append(bad, All[i].put(&v, text))
		}
	}
	if _, set := envs[MaxValueSize]; !set && v.Model == ModelOrdered {
		v.MaxValueSize = LargestValue // Oxia has no limit that its clients would know of
	}
	return v, errors.Join(bad...)
}

// defaults are what the Default texts mean.
var defaults = func() Values {
	v := Values{Compaction: Compaction{MaxRunning: Unbounded}}
	for i := range All {
		if All[i].Default == "" {
			continue
		}
		if err := All[i].put(&v, All[i].Default); err != nil {
			panic(err) // a mistake in the table above
		}
	}
	return v
}()
