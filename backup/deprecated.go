package backup

// The release levels at which these features were introduced.
//
// Deprecated: use package kv/release.
const (
	CutLevel     = 1
	RepeatsLevel = 7
)
