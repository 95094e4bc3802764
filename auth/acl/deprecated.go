package acl

// The release levels that features require.
//
// Deprecated: use package kv/release.
const (
	ScriptLevel = 4
)
