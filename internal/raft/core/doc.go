// Package core implements the logic of one raft replica as a function from events to effects. It starts no
// goroutines, reads no clock and does no I/O, so one thread can drive any number of replicas, and the same
// events always produce the same effects.
//
// The caller delivers events one at a time:
//
//	Step, Tick                      a message has arrived; time has passed
//	Propose, ProposeChange,         requests from the local server
//	ReadIndex, Transfer, Truncate
//	Saved, Applied, Synced,         an effect has completed
//	SnapshotSent
//	Restore                         a snapshot has arrived
//
// After each event, the caller processes the Effects: messages to send, updates to save, commands to apply
// and requests to answer. Messages that depend on a disk write are emitted only by Saved, so all effects may
// be performed immediately and concurrently. A leader can therefore send entries while it is still syncing
// them.
//
// The raft algorithm itself comes from go.etcd.io/raft ("the library"), which no other package imports. This
// package adds:
//
//	ready.go      converts the library's output to effects
//	storage.go    exposes the log to the library
//	validate.go   rejects invalid messages
//	election.go   decides when to campaign and whether to vote
//	lease.go      confirms reads and grants the lease
//	sleep.go      replaces the heartbeats of an idle group with pulses
//	propose.go    proposals and their outcomes
//	apply.go      committed entries and membership
//	snapshot.go   snapshots and log truncation
//
// docs/design/0041-replication-core.md explains the design and proves that the lease is safe.
package core
