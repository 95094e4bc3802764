package warn

// Refusals of commands and filters.
var (
	AmbiguousArgument = DefineRefusal("ambiguous-argument",
		"Unquoted JSON, a comment, SQL's `SET` or Redis's `EX` would be read as keys and values.")
	ControlEscape = DefineRefusal("control-escape",
		"A single-quoted string, such as `'C:\\temp'`, contains the escape of a control character.")
	FieldAsString = DefineRefusal("field-as-string",
		"A double-quoted string in a statement is also the name of a field.")
	MissingField = DefineRefusal("missing-field",
		"A change would select a record only because the record lacks a field.")
	MisspeltField = DefineRefusal("misspelt-field",
		"A change names a field that no record has, and that is probably misspelt.")
	PartialResult = DefineRefusal("partial-result",
		"`--sort` or `--like` would apply only to the rows before the limit.")
	ShiftedPositions = DefineRefusal("shifted-positions",
		"An update uses an array position that an earlier removal has shifted.")
	TimeFormat = DefineRefusal("time-format",
		"A bound would select the wrong records, because it is not written like the stored times.")
	TypeMismatch = DefineRefusal("type-mismatch",
		"A change tests a field that has another type in a selected record, or in all records.")
	UnexpandedVariable = DefineRefusal("unexpanded-variable",
		"A single-quoted string contains a script's variable, which is not replaced there.")
	UpdateFails = DefineRefusal("update-fails",
		"An update cannot be applied to a selected record, for example because an operand is missing.")
)

// Warnings of commands.
var (
	BackupFlawed = Define("backup-flawed",
		"A backup contains all its tables, but reports a problem.")
	DefaultTTLApplies = Define("default-ttl-applies",
		"The table's `default_ttl` applies to records without an expiry.")
	FieldWithoutValues = Define("field-without-values",
		"No record has a value in a requested field.")
	FlagIgnored = Define("flag-ignored",
		"A flag has no effect on this command.")
	FlagRepeated = Define("flag-repeated",
		"A flag or setting is given more than once, and only its last value is used.")
	GroupState = Define("group-state",
		"A consumer group has stalled, has lost changes, or cannot process a change.")
	GroupsTooSmall = Define("groups-too-small",
		"`node check_stop` found raft groups with too few replicas to survive the stop of any member.")
	RecordsMissed = Define("records-missed",
		"A change through an index may have missed records that were modified concurrently.")
	RecordsRemoved = Define("records-removed",
		"A setting or a compaction deletes or expires existing records.")
	ValuesSkipped = Define("values-skipped",
		"An aggregate skipped values of an unsuitable type.")
	ZonesUnchecked = Define("zones-unchecked",
		"The zones could not be checked.")
)
