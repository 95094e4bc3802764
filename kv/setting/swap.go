package setting

import "cmp"

// SwapRule specifies what happens to a setting when two tables swap names.
type SwapRule uint8

// The swap rules. The zero value applies to unknown settings, which a swap leaves unchanged.
const (
	// WithName settings describe the service that clients get under a table name, so they move with the name.
	WithName SwapRule = iota + 1
	// WithData settings describe the records, their storage or their lifetime, so they stay with the data.
	WithData
	// MustMatch settings determine how clients address records. Two tables cannot be swapped if they differ in
	// such a setting.
	MustMatch
	// MustBeUnset settings would be wrong on either table after a swap. A table that has such a setting cannot
	// be swapped.
	MustBeUnset
)

var swapRules = map[string]SwapRule{
	AuditName:                           WithName,
	"business.info":                     WithName,
	ArchiveChanges:                      WithName,
	KeepChanges:                         WithName,
	"changes.max_bytes":                 WithName,
	RedisMaxAge:                         WithName,
	KeepOldValues:                       WithName,
	ReportExpiries:                      WithName,
	RedisDatabase:                       WithName,
	RedisPipelines:                      WithName,
	RedisTransactions:                   WithName,
	LeaderZones:                         WithName,
	ChargeWork:                          WithName,
	DenyClients:                         WithName,
	PartitioningKey:                     WithName,
	MultiGetRows:                        WithName,
	MaxValueSize:                        WithName,
	"replica.backup_request_throttling": WithName,
	"replica.read_throttling":           WithName,
	"replica.read_throttling_by_size":   WithName,
	"replica.write_throttling":          WithName,
	"replica.write_throttling_by_size":  WithName,
	"replica.slow_query_threshold":      WithName,
	"replica.rocksdb_iteration_threshold_time_ms": WithName,

	// A swap must not cause records to expire. In particular, a restored table must not inherit the mistaken
	// rule that the restore was meant to undo.
	DefaultTTLName: WithData,
	rulesName:      WithData,

	RecordIndexesName: WithData,
	IndexesName:       WithData,
	CompactDisabled:   WithData,
	CompactMaxRunning: WithData,
	CompactOnce:       WithData,
	CompactOnceBottom: WithData,
	CompactOnceLevel:  WithData,
	CompactOnceTTL:    WithData,
	"manual_compact.periodic.bottommost_level_compaction": WithData,
	"manual_compact.periodic.target_level":                WithData,
	"manual_compact.periodic.trigger_time":                WithData,
	"replica.rocksdb_block_cache_enabled":                 WithData,
	ValidateHash:                                          WithData,
	UsageScenario:                                         WithData,
	"rocksdb.write_buffer_size":                           WithData,
	"storage.compression":                                 WithData,
	BulkLoadName:                                          WithData,
	NamedAt:                                               WithData,
	RestoredFrom:                                          WithData,
	Shards:                                                WithData,

	ModelName:        MustMatch,
	KeyOrderName:     MustMatch,
	PythonShardsName: MustMatch,
	PrimaryKey:       MustMatch,

	DuplicateTo: MustBeUnset,
}

// OnSwap returns the rule that applies to the setting when two tables are swapped.
func (s *Setting) OnSwap() SwapRule { return swapRules[s.Name] }

// In returns the value of this setting in envs, or its default if it is not set.
func (s *Setting) In(envs map[string]string) string { return cmp.Or(envs[s.Name], s.Default) }
