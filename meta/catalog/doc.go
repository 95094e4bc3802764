// Package catalog is the replicated state of a cluster: its tables, their shards and replicas, the nodes, and the
// cluster's settings.
//
// A State is immutable. Apply takes a state and a command and returns the next state; it reads no clock, draws no random
// number, and walks maps in sorted order only, so every meta server that applies the same commands holds the same bytes.
// Readers keep a *State as long as they like: nothing behind it changes.
//
// Time enters only through commands, stamped by the meta leader. What is alive and who leads a shard right now is not
// here: that is the tracker's business (meta/track). The catalog keeps what must survive: who owns what.
//
// The commands are proposed by meta/api for clients, by meta/nodesync for nodes, and by meta/reconcile.
// Package meta/raft commits them and calls Apply. Start with types.go for the data, state.go for
// Apply and command.go for the list of commands.
//
// A proposer decides on a state that may be stale by the time its command commits. Commands
// therefore check their preconditions when they are applied, and refuse with a Result if these no
// longer hold. A refusal is an ordinary outcome, the same on every meta server.
//
// Two similar mechanisms detect a directory that was restored from an old copy. Eras (history.go)
// reveal a catalog that is older than what a replica server has seen. Lives (lives.go) reveal a
// replica server that is older than what the catalog has seen.
package catalog
