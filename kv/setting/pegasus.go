package setting

// OfPegasus lists the settings that also exist in Apache Pegasus. When a Pegasus tool asks to clear a table's
// settings, only the settings in this list are cleared.
var OfPegasus = []string{
	"business.info", DefaultTTLName, rulesName,
	CompactDisabled, CompactMaxRunning, CompactOnce, CompactOnceBottom, CompactOnceLevel,
	"manual_compact.periodic.bottommost_level_compaction", "manual_compact.periodic.target_level", "manual_compact.periodic.trigger_time",
	DenyClients, ValidateHash, "replica.slow_query_threshold",
	"replica.backup_request_throttling", "replica.read_throttling", "replica.read_throttling_by_size",
	"replica.write_throttling", "replica.write_throttling_by_size",
	"replica.rocksdb_block_cache_enabled", "replica.rocksdb_iteration_threshold_time_ms",
	UsageScenario, "rocksdb.write_buffer_size",
}
