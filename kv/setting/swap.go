package setting

import "cmp"

// SwapRule says what becomes of a setting when two tables exchange their names.
type SwapRule uint8

// The rules. Zero is the rule of an unknown setting, which a swap leaves alone.
const (
	// WithName settings describe the service that clients get under a name, so the tables exchange them.
	WithName SwapRule = iota + 1
	// WithData settings describe the records, their storage or their lifetime, so each table keeps its own.
	WithData
	// MustMatch settings decide how clients address records, so tables that differ in one are not swapped.
	MustMatch
	// MustBeUnset settings would be wrong in either place, so a table that has one is not swapped.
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

	// A swap must not make records expire, least of all by the mistaken rule that a restore undoes.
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
	RestoredFrom:                                          WithData,
	Shards:                                                WithData,

	ModelName:        MustMatch,
	KeyOrderName:     MustMatch,
	PythonShardsName: MustMatch,
	PrimaryKey:       MustMatch,

	DuplicateTo: MustBeUnset,
}

// OnSwap returns what a swap of tables does with the setting.
func (s *Setting) OnSwap() SwapRule { return swapRules[s.Name] }

// In returns the setting's value among a table's settings, or its default.
func (s *Setting) In(envs map[string]string) string { return cmp.Or(envs[s.Name], s.Default) }
