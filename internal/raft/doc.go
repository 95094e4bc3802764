// Package raft runs the raft groups of a server: the shards of a replica server, or the catalog of a
// meta server. A Host has one log, one port and one clock for all of them. Host.Start returns the Group
// through which the owner of a replica proposes commands, confirms reads and changes members. Committed
// commands reach the owner's Machine.
//
// All decisions are made by package core, which has no goroutines. This package is the loop around it.
// Whichever goroutine has an event locks the group, passes the event to its core, and queues the effects:
//
//	Group.Propose ─┐                  ┌─► link.go     frames for each peer
//	port.go        ├─► core ─► run.go ┼─► saver.go    one write and one sync for all groups
//	ticks.go ──────┘    ▲             ├─► applier.go  a queue for each group
//	                    │             └─► transfer.go snapshots
//	                    └─────────────────── each reports back when it is done
//
// No step waits for a disk, a peer or a state machine while a group is locked, except to read old entries
// for a replica that has fallen behind. An idle group has no goroutine. While many groups write, their leaders
// propose together; see rounds.go.
//
// Members are named by node and not by address, so that a node may move: see Target and AddressBook. The
// log is package wal, and the formats are in package proto. docs/design/0041-replication-core.md has the
// reasons.
package raft
