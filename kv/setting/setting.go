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
	{AuditName, "none, writes or all", "none", "which requests for records go into the audit log, with user, address, operation and hash key; refused ones are included",
		into(audited, func(v *Values) *Audited { return &v.Audit })},
	{IndexesName, "JSON list of objects with name, set, bin, type and of", "", "secondary indexes of a table of model bins; Aerospike's clients set it",
		into(indexes, func(v *Values) *[]Index { return &v.Indexes })},
	{"business.info", "text", "", "a note, such as who owns the table; it has no effect",
		func(*Values, string) error { return nil }},
	{ArchiveChanges, "URL as for backup create", "", "where changes are archived, so that a backup there can be restored up to any moment; needs changes.keep",
		into(verbatim, func(v *Values) *string { return &v.Changes.Archive })},
	{ReportExpiries, boolForm, "false", "report in the change feed when a record expires; for model records, and needs changes.keep",
		into(boolean, func(v *Values) *bool { return &v.Changes.Expiries })},
	{KeepChanges, "seconds, 0 = none", "0", "how long the change feed keeps each change; 0 turns the feed off",
		into(seconds, func(v *Values) *time.Duration { return &v.Changes.Keep })},
	{"changes.max_bytes", "bytes or a size, 1MB to 1024GB", "1073741824", "disk space that the change feed may take in each shard; beyond it the oldest changes are deleted",
		into(size[uint64](1<<20, 1<<40), func(v *Values) *uint64 { return &v.Changes.MaxBytes })},
	{KeepOldValues, boolForm, "false", "give each change in the feed the value that the record had before; for model records, and needs changes.keep",
		into(boolean, func(v *Values) *bool { return &v.Changes.OldValues })},
	{DefaultTTLName, "seconds, 0 = none", "0", "time to live of records that are written without one; existing records get it at the next `compact start`",
		into(number[uint32](0, maxInt32), func(v *Values) *uint32 { return &v.DefaultTTL })},
	{DuplicateTo, "JSON list of objects with id, metas, table, certs, paused, pegasus_id, no_copy, name and filter", "", "tables of other clusters that are sent all changes; `dup add` sets it",
		into(ParseDuplications, func(v *Values) *[]Duplication { return &v.Duplicates })},
	{PartitioningKey, "name of a field", "", "a field that IKV's clients must give in every write of a document; it does not decide where the document is stored",
		func(*Values, string) error { return nil }},
	{PrimaryKey, "name of a field", "", "the field that is the primary key of the documents of IKV's clients",
		func(*Values, string) error { return nil }},

	{CompactDisabled, boolForm, "false", "stop running manual compactions, and start no new ones",
		into(boolean, func(v *Values) *bool { return &v.Compaction.Disabled })},
	{CompactMaxRunning, "a number from 0", "", "how many replicas of the table a node may compact manually at once, within its own limit",
		into(number[int](0, maxInt32), func(v *Values) *int { return &v.Compaction.MaxRunning })},
	{CompactOnceBottom, bottomForm, "", "whether a one-time compaction rewrites the last level; if not set, all of it except its new files",
		into(bottom, func(v *Values) *Bottom { return &v.Compaction.Once.Bottom })},
	{CompactOnceTTL, "seconds@unix seconds", "", "the default_ttl that the one-time compaction of that time gives to records without a TTL; it is set when the compaction is requested",
		into(ttlOrder, func(v *Values) *TTLOrder { return &v.Compaction.Once.TTL })},
	{CompactOnceLevel, levelForm, "-1", "no effect, accepted for Pegasus's tools: the size of the data decides the level", level},
	{CompactOnce, "unix seconds", "", "time of a one-time compaction; a replica whose last compaction began later is skipped",
		into(number[int64](0, maxUnixSec), func(v *Values) *int64 { return &v.Compaction.Once.AtUnixSec })},
	{"manual_compact.periodic.bottommost_level_compaction", bottomForm, "", "whether the daily compaction rewrites the last level",
		into(bottom, func(v *Values) *Bottom { return &v.Compaction.Daily.Bottom })},
	{"manual_compact.periodic.target_level", levelForm, "-1", "no effect, accepted for Pegasus's tools: the size of the data decides the level", level},
	{"manual_compact.periodic.trigger_time", "times of day, such as 3:00,21:00", "", "compact every day at these times, local time of the node",
		into(timesOfDay, func(v *Values) *[]int { return &v.Compaction.Daily.Minutes })},

	{LeaderZones, "names of zones, with commas", "", "zones in which the leaders should be; other zones lead only while none of these can",
		into(zoneList, func(v *Values) *[]string { return &v.LeaderZones })},

	{RecordIndexesName, "JSON list of objects with name, paths and sort_key_prefix", "", "secondary indexes of a table of model records; `CreateIndex` of the Go client sets it",
		into(ParseRecordIndexes, func(v *Values) *[]Index { return &v.RecordIndexes })},

	{RedisDatabase, "a number from 0 to 9999", "", "serve a table of model records to Redis's clients as this database; no two tables may have the same",
		into(databaseNumber, func(v *Values) *string { return &v.Redis.Database })},
	{RedisMaxAge, "milliseconds", "0", "after READONLY, the nearest replica answers a connection's reads if its data is at most this old; 0 keeps them linearizable",
		into(millis(0), func(v *Values) *time.Duration { return &v.Redis.MaxAge })},
	{RedisPipelines, "strict or key_by_key", "strict", "apply the commands of a connection in their order, or only those on the same key",
		into(across, func(v *Values) *Across { return &v.Redis.Pipelines })},
	{RedisTransactions, "strict or key_by_key", "strict", "run MULTI, MSET and DEL atomically over all their keys, or for each key alone",
		into(across, func(v *Values) *Across { return &v.Redis.Transactions })},

	{"replica.backup_request_throttling", throttleForm, "", "limit of hedged reads per second, which go to a follower and may be stale",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Backup })},
	{ChargeWork, boolForm, "false", "let limits on bytes count all that queries examine and that writes store",
		into(boolean, func(v *Values) *bool { return &v.ChargeWork })},
	{DenyClients, "timeout, reconfig or standby, then *, then all, read or write", "", "refuse requests: timeout gives no answer, reconfig makes clients look for another leader, standby gives an error",
		into(deny, func(v *Values) *Deny { return &v.Deny })},
	{MaxValueSize, "bytes or a size, 1KB to 16MB", "1048576", "largest value, or sum of the values of one request; for ordered tables the default is 16MB",
		into(size(1<<10, LargestValue), func(v *Values) *int { return &v.MaxValueSize })},
	{MultiGetRows, "a number from 3000 to 1000000", "3000", "most records that one multi_get examines and returns, which is what Pegasus's clients get for no limit",
		into(number(3000, 1_000_000), func(v *Values) *int { return &v.MultiGetRows })},
	{"replica.read_throttling", throttleForm, "", "limit of reads per second; a batch of a scan counts as one",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Read })},
	{"replica.read_throttling_by_size", "N, NK or NM, or N*reject*MS, with N*delay*MS before it if wanted", "", "limit of bytes read per second",
		into(throttleOfReadBytes, func(v *Values) *Throttle { return &v.Throttling.ReadBytes })},
	{"replica.rocksdb_block_cache_enabled", boolForm, "true", "let reads fill the caches",
		into(negated, func(v *Values) *bool { return &v.Tuning.NoCacheFill })},
	{"replica.rocksdb_iteration_threshold_time_ms", "milliseconds, 0 = none", "30000", "longest time of a range read",
		into(millis(0), func(v *Values) *time.Duration { return &v.IterationTime })},
	{"replica.slow_query_threshold", "milliseconds from 20", "500", "a request that takes longer is logged, with the time of each stage",
		into(millis(minSlowMS), func(v *Values) *time.Duration { return &v.SlowQuery })},
	{ValidateHash, boolForm, "true", "no effect, accepted for Pegasus's tools: keys of other partitions are always refused",
		into(boolean, func(*Values) *bool { return new(bool) })},
	{"replica.write_throttling", throttleForm, "", "limit of writes per second",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.Write })},
	{"replica.write_throttling_by_size", throttleForm, "", "limit of bytes written per second",
		into(throttle, func(v *Values) *Throttle { return &v.Throttling.WriteBytes })},

	{UsageScenario, "normal, prefer_write or bulk_load", "normal", "when RocksDB compacts; with bulk_load never",
		into(scenario, func(v *Values) *Scenario { return &v.Tuning.Scenario })},
	{"rocksdb.write_buffer_size", "bytes or a size, 16MB to 512MB", "", "size at which a shard's buffer of recent writes is written to a file; if not set, the server chooses",
		into(size[uint64](16<<20, 512<<20), func(v *Values) *uint64 { return &v.Tuning.MemtableBytes })},
	{BulkLoadName, "JSON object", "", "the bulk load that runs, or the last one; `bulk_load start` sets it",
		into(ParseBulkLoad, func(v *Values) *BulkLoad { return &v.BulkLoad })},
	{"storage.compression", "lz4 or zstd", "lz4", "how the oldest files are compressed when they are next written; zstd takes about a third less space for text, and doubles the cost of a get that misses the cache",
		into(word[Compression]("lz4", "zstd"), func(v *Values) *Compression { return &v.Tuning.Compression })},
	{KeyOrderName, "hierarchical or natural", "hierarchical", "order of the keys of an ordered table, at its creation only: fewer slashes first, or by bytes",
		into(keyOrder, func(v *Values) *KeyOrder { return &v.KeyOrder })},
	{ModelName, "records, ordered or bins", "records", "the kind of its records, at its creation only: bytes under a hash key and a sort key, keys in order, or named fields",
		into(model, func(v *Values) *Model { return &v.Model })},
	{PythonShardsName, "merged or real", "merged", "what Oxia's Python client sees of an ordered table, at its creation only: one shard, or its partitions",
		into(word[PythonShards]("merged", "real"), func(v *Values) *PythonShards { return &v.PythonShards })},
	{RestoredFrom, "URL, backup, moment and table", "", "the backup from which the table was restored; `backup restore` sets it",
		into(source, func(v *Values) *Source { return &v.Source })},
	{Shards, "a power of two, no more than partitions", "", "number of shards that the table begins with, at its creation only; if not set, one for every two processors in the cluster, at most 64",
		into(powerOfTwo, func(v *Values) *int { return &v.Shards })},
	{rulesName, "JSON of ops with rules", "", "rules that delete matching records, or change their time to live",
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
