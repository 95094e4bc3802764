// Package embedded keeps a copy of a table in a directory of this machine, and reads it
// without asking anybody: in about a microsecond. The copy follows the table by its changes,
// see the table's setting changes.keep.
//
//	r, err := embedded.Open(ctx, []string{"10.0.0.1:34601"}, "features", "/var/lib/features", embedded.Options{})
//	value, ok := r.Get([]byte("user1"), []byte("city"))
//
// One process writes a directory. Others of the machine read the same copy, by OpenReadOnly,
// or in other languages by the library in clients/c.
//
// # Implementation
//
// The copy is an append-only log with a hash index, both memory-mapped (format.go). Such a pair of
// files is a generation. One goroutine consumes the change feed (follower.go) and appends to the
// log (writer.go). Lookups take no lock: a record is written completely before an atomic store
// makes an index slot point to it, and it is never modified afterwards.
//
// The files have a fixed size. When one fills up, the writer copies the live records to a new
// generation and publishes its number in the file "current", which readers check on every lookup.
// The old files are unlinked and stay readable for as long as they are mapped.
//
// Changes become visible record by record, so a reader can observe part of a write that was atomic
// on the servers.
package embedded
