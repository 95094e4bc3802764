package kv

// The release levels at which these features were introduced.
//
// Deprecated: use package kv/release.
const (
	TrackLevel       = 1
	EditLevel        = 2
	LargeRecordLevel = 3
	DecimalLevel     = 3
	LazyLevel        = 4
	TransactionLevel = 4
	MeteredLevel     = 5
	LazyStepLevel    = 7
)
