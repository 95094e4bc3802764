package warn

// Codes of the shell's warnings.
var (
	AllTables = Define("all-tables",
		"A grant or revocation applies to all tables, despite `--table`.")
	BackupFlawed = Define("backup-flawed",
		"A backup contains all its tables, but reports a problem.")
	CredentialsRemain = Define("credentials-remain",
		"A dropped user's certificate or Kerberos principal remains valid.")
	DefaultTTLApplies = Define("default-ttl-applies",
		"The table's `default_ttl` applies to records without an expiry.")
	DirectionAsField = Define("direction-as-field",
		"`asc` or `desc` in the definition of an index is treated as a field name.")
	DuplicationsAffected = Define("duplications-affected",
		"Renaming or dropping a table affects its duplications.")
	ExpiryOptionAsValue = Define("expiry-option-as-value",
		"`set KEY VALUE EX 60` stores the word `EX`, because `set` takes two keys.")
	FieldWithoutValues = Define("field-without-values",
		"No record has a value in a requested field.")
	FlagIgnored = Define("flag-ignored",
		"A flag has no effect on this command.")
	GroupExists = Define("group-exists",
		"The consumer group already exists, and keeps its position.")
	GroupFailure = Define("group-failure",
		"A worker of a consumer group cannot process a change.")
	GroupState = Define("group-state",
		"A consumer group is in a state that needs attention.")
	GroupsTooSmall = Define("groups-too-small",
		"`node check_stop` found raft groups with too few replicas to survive the stop of any member.")
	IndexExcludesMatches = Define("index-excludes-matches",
		"The chosen index cannot contain a record that matches the filter.")
	IndexNeedsSpace = Define("index-needs-space",
		"An index build is waiting for disk space.")
	IndexProgressUnknown = Define("index-progress-unknown",
		"A shard did not report the progress of an index build.")
	NameAsSetting = Define("name-as-setting",
		"An argument is treated as the name of a setting, but may be a mistake.")
	NewUser = Define("new-user",
		"The command creates a user, whose name may be misspelt.")
	OtherCluster = Define("other-cluster",
		"A server belongs to another cluster.")
	PagerFailed = Define("pager-failed",
		"The pager could not be run.")
	PartialResult = Define("partial-result",
		"`--sort` or `--like` was applied only to the rows before the limit.")
	ProfileIgnored = Define("profile-ignored",
		"`bench` and `follow` do not use the current profile.")
	RecordRepeated = Define("record-repeated",
		"A batch names a record more than once.")
	RecordsMissed = Define("records-missed",
		"A change through an index may have missed records that were modified concurrently.")
	RecordsRemoved = Define("records-removed",
		"A setting or a compaction deletes or expires existing records.")
	RedisDatabase = Define("redis-database",
		"Renaming, dropping or recalling a table affects its Redis database.")
	RightsOmitted = Define("rights-omitted",
		"A grant with `--part` omits the rights that apply only to whole tables.")
	ScriptEncoding = Define("script-encoding",
		"A script is not UTF-8, and is read as Windows-1252.")
	StringLikeField = Define("string-like-field",
		"An update such as `set channel = \"email\"` assigns a string that is also the name of a field.")
	TableNamedTable = Define("table-named-table",
		"`create table` without a name creates a table named \"table\".")
	UnfilteredElements = Define("unfiltered-elements",
		"An aggregate includes array elements that do not match the filter.")
	UnknownTable = Define("unknown-table",
		"A grant names a table that does not exist.")
	ValuesSkipped = Define("values-skipped",
		"An aggregate skipped values of an unsuitable type.")
	ZonesUnchecked = Define("zones-unchecked",
		"The zones could not be checked.")
)
