// Package oxia serves the clients of Oxia: it translates between their gRPC protocol
// (idl/oxia) and the operations of ordered tables (kv.Update, kv.Range).
//
//	namespace ─ an ordered table
//	shard     ─ a partition of it; the number is that of the table and of the partition
//	hash      ─ its upper 16 bits are the slot
//
// Clients route by themselves, by the assignments that they are told, and name the shard
// in each request. A server that does not lead it has the router forward the operation.
//
// Note that "shard" has Oxia's meaning in this package: a partition, not a raft group.
//
// [Server] takes HTTP/2 connections from the shared port and hands them to grpc (server.go). A call
// is authenticated (caller.go), charged to its connection's memory account (metered.go, memory.go),
// and handled by a method of service:
//
//	assign.go, audience.go      shard assignments, and what each client is told
//	routes.go                   namespaces and their servers, as the router finds them
//	leave.go                    moving clients off a server that stops or has ceased to lead
//	write.go, stream.go         single writes and write streams
//	read.go, scan.go, index.go  gets, lists and range scans
//	follow.go, sequence.go      notifications and sequence updates
//	sessions.go                 sessions, which own ephemeral records
//	whole.go                    a namespace presented as one shard, for the Python client
//	locate.go, wholewrite.go    one record for a key in that shard
//	side.go                     further shards, which reveal calls without a partition key
//
// Handlers reach the store through a shardRequest and service.run (call.go), which asks the gate.
// service.refusal (errors.go) converts the resulting kv errors to gRPC statuses.
package oxia
