// Package core is the logic of one raft replica, as a function from events to effects. It has no
// goroutine, reads no clock and writes no file, so one thread can drive any number of replicas, and
// the same events always have the same effects.
//
// The caller passes in events, one at a time:
//
//	Step, Tick                      a message has arrived; time has passed
//	Propose, ProposeChange,         requests of the local server
//	ReadIndex, Transfer, Truncate
//	Saved, Applied, Synced,         an effect has been carried out
//	SnapshotSent
//	Restore                         a snapshot has arrived
//
// After each it takes the Effects: messages to send, updates to save, commands to apply, requests to
// answer. Messages that must wait for the disk are only given out by Saved, so all effects may be
// carried out at once and side by side. A leader thus sends entries while it syncs them.
//
// The algorithm itself is go.etcd.io/raft, which no other package imports. The files add:
//
//	ready.go      turns the library's output into effects
//	storage.go    shows the log to the library
//	validate.go   refuses what no correct peer sends
//	election.go   decides when to campaign and whether to vote
//	lease.go      confirms reads and grants the lease
//	sleep.go      replaces the heartbeats of an idle group by pulses
//	propose.go    proposals and their outcomes
//	apply.go      committed entries and membership
//	snapshot.go   snapshots and the truncation of the log
//
// docs/design/0041-replication-core.md has the reasons, and the proof of the lease.
package core
