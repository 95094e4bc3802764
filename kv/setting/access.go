package setting

// Access specifies which rights are needed to change a setting, in addition to the rights for the call that
// changes it. Package meta/rights maps it to actual rights.
type Access uint8

// The kinds of Access. The zero value means undeclared, and is treated like ByOperator.
const (
	// ByOwner settings affect only their own table, and need no additional right.
	ByOwner Access = iota + 1
	// ByOperator settings make the servers read files. Only restores and bulk loads set them.
	ByOperator
	// Exports settings send records to another system, using the servers' credentials.
	Exports
	// FeedsExports settings control the retention of changes that archives and duplications have yet to send.
	FeedsExports
	// Restrains settings audit, deny or throttle requests to a table; see Setting.Weakened.
	Restrains
	// NamesTable settings give a table a second name, which grants do not cover.
	NamesTable
)

var accessRules = map[string]Access{
	BulkLoadName:        ByOperator,
	RestoredFrom:        ByOperator,
	ArchiveChanges:      Exports,
	DuplicateTo:         Exports,
	KeepChanges:         FeedsExports,
	"changes.max_bytes": FeedsExports,
	RedisDatabase:       NamesTable,

	AuditName:                           Restrains,
	ChargeWork:                          Restrains,
	DenyClients:                         Restrains,
	"replica.backup_request_throttling": Restrains,
	"replica.read_throttling":           Restrains,
	"replica.read_throttling_by_size":   Restrains,
	"replica.write_throttling":          Restrains,
	"replica.write_throttling_by_size":  Restrains,

	CompactDisabled:   ByOwner,
	CompactMaxRunning: ByOwner,
	CompactOnce:       ByOwner,
	CompactOnceBottom: ByOwner,
	CompactOnceLevel:  ByOwner,
	CompactOnceTTL:    ByOwner,
	DefaultTTLName:    ByOwner,
	IndexesName:       ByOwner,
	KeepOldValues:     ByOwner,
	KeyOrderName:      ByOwner,
	LeaderZones:       ByOwner,
	MaxValueSize:      ByOwner,
	ModelName:         ByOwner,
	MultiGetRows:      ByOwner,
	NamedAt:           ByOwner,
	PartitioningKey:   ByOwner,
	PrimaryKey:        ByOwner,
	PythonShardsName:  ByOwner,
	RecordIndexesName: ByOwner,
	RedisMaxAge:       ByOwner,
	RedisPipelines:    ByOwner,
	RedisTransactions: ByOwner,
	ReportExpiries:    ByOwner,
	Shards:            ByOwner,
	UsageScenario:     ByOwner,
	ValidateHash:      ByOwner,
	rulesName:         ByOwner,

	"business.info": ByOwner,
	"manual_compact.periodic.bottommost_level_compaction": ByOwner,
	"manual_compact.periodic.target_level":                ByOwner,
	"manual_compact.periodic.trigger_time":                ByOwner,
	"replica.rocksdb_block_cache_enabled":                 ByOwner,
	"replica.rocksdb_iteration_threshold_time_ms":         ByOwner,
	"replica.slow_query_threshold":                        ByOwner,
	"rocksdb.write_buffer_size":                           ByOwner,
	"storage.compression":                                 ByOwner,
}

// Access returns the kind of access that is needed to change the setting.
func (s *Setting) Access() Access { return accessRules[s.Name] }

// Weakened reports whether a change to this setting allows a request that the old value did not allow, or stops
// a request from being recorded in the audit log. The arguments are the table's complete settings before and
// after the change.
func (s *Setting) Weakened(before, after map[string]string) bool {
	was, now := s.alone(before), s.alone(after)
	return now.Audit < was.Audit || (was.ChargeWork && !now.ChargeWork) ||
		now.Deny.weaker(was.Deny) || now.Throttling.weaker(&was.Throttling)
}

// alone returns a Values in which the setting s has its value from envs, and every other setting has its default
// value.
func (s *Setting) alone(envs map[string]string) *Values {
	v := defaults
	_ = s.parse(&v, envs[s.Name]) // a missing or invalid value has no effect
	return &v
}

func (d Deny) weaker(was Deny) bool {
	return (was.Reads && !d.Reads) || (was.Writes && !d.Writes) || (was.Standby && !d.Standby)
}

func (t *Throttling) weaker(was *Throttling) bool {
	return t.Write.weaker(was.Write) || t.WriteBytes.weaker(was.WriteBytes) ||
		t.Read.weaker(was.Read) || t.ReadBytes.weaker(was.ReadBytes) || t.Backup.weaker(was.Backup)
}

func (t Throttle) weaker(was Throttle) bool {
	// A delay threshold is only a hard limit if there is no reject threshold.
	softened := was.Delay.PerSec > 0 && was.Reject.PerSec == 0 && t.Reject.PerSec > was.Delay.PerSec
	return softened || t.Delay.weaker(was.Delay) || t.Reject.weaker(was.Reject)
}

func (l Limit) weaker(was Limit) bool {
	return was.PerSec > 0 && (l.PerSec == 0 || l.PerSec > was.PerSec || l.Pause < was.Pause)
}

// StandbyDenial is the value of DenyClients that a switchover sets on the table that becomes the standby.
const StandbyDenial = "standby*write"
