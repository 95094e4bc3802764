// Package raft opens dragonboat the way Arion needs it and hides its traps.
//
// A Host is one dragonboat NodeHost: one log store, one listening port, any
// number of raft groups (shards). What this package adds to it:
//
//   - Targets. Members of a group are named by node, not by address, so that a
//     node may move: see Target and AddressBook.
//   - A transport of our own with a guard that keeps the promises leases rest
//     on, and that keeps requests from being forwarded between replicas: see
//     guard.go.
//   - A directory that survives a change of the host name, and settings that
//     must never change recorded at the first start: see dir.go.
//   - Leader and membership events per shard: see events.go.
//
// Replica servers run their shards on a Host, and meta servers the catalog (meta/raft). In this
// package a shard id is dragonboat's name for the number of a raft group, and the core is
// dragonboat's raft state machine for one replica.
//
// # Path of a message
//
// An incoming message passes these stages. The first four run on the connection's goroutine, the
// others inside dragonboat with the replica's raft mutex held.
//
//	wire.go, limits.go   framing, checksum, limits on memory
//	validator.go         is the replica running here, and is the message well-formed (validate.go)?
//	guard.go             drops forwarded requests and other unsafe messages
//	pacer.go             holds ordinary heartbeats until the next tick
//	sleep.go             tracks whether the group is idle
//	first.go             speeds up the first election of a new group
//	panics.go            confines a panic of the core to one message or replica
//
// An outgoing message passes the validator, the guard and commits.go. The filters work by dropping or
// delaying messages, which raft has to tolerate from any network.
//
// Snapshots (inbound.go) and the pulses of sleeping groups (pulse.go) have connections of their
// own. The log store is package wal.
package raft
