package setting

// Access says which rights a change of a setting needs, besides the rights of the call that makes it. Package
// meta/rights turns it into rights.
type Access uint8

// The kinds of Access. Zero is undeclared, and is treated like ByOperator.
const (
	// ByOwner settings concern only their table, and need no further right.
	ByOwner Access = iota + 1
	// ByOperator settings make the servers read files. Only restores and bulk loads write them.
	ByOperator
	// Exports settings send records elsewhere, with the credentials of the servers.
	Exports
	// FeedsExports settings keep the changes that archives and duplications have yet to send.
	FeedsExports
	// Restrains settings audit, deny or throttle the users of a table; see Setting.Weakened.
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

// Access returns who may change the setting.
func (s *Setting) Access() Access { return accessRules[s.Name] }

// Weakened reports whether a change of this setting lets through, or leaves out of the audit log, any request that
// the former value did not. The arguments are the settings of a table.
func (s *Setting) Weakened(before, after map[string]string) bool {
	was, now := s.alone(before), s.alone(after)
	return now.Audit < was.Audit || (was.ChargeWork && !now.ChargeWork) ||
		now.Deny.weaker(was.Deny) || now.Throttling.weaker(&was.Throttling)
}

// alone returns the defaults, with only this setting taken from envs.
func (s *Setting) alone(envs map[string]string) *Values {
	v := defaults
	_ = s.parse(&v, envs[s.Name]) // what is absent or does not parse is not in force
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
	// A delay is a hard limit only while it stands alone.
	softened := was.Delay.PerSec > 0 && was.Reject.PerSec == 0 && t.Reject.PerSec > was.Delay.PerSec
	return softened || t.Delay.weaker(was.Delay) || t.Reject.weaker(was.Reject)
}

func (l Limit) weaker(was Limit) bool {
	return was.PerSec > 0 && (l.PerSec == 0 || l.PerSec > was.PerSec || l.Pause < was.Pause)
}

// StandbyDenial is the value of DenyClients that a switch gives the table which it turns into a standby.
const StandbyDenial = "standby*write"
