// Package replica has no code. The packages below it are the parts of a replica server, which
// cmd/arion/replica assembles:
//   - gate admits the requests of all protocols, with throttle for rate limits and load and hotkey
//     for statistics. diskread schedules its reads.
//   - route, above the gate, takes requests to their leaders, and peer carries them to other servers.
//   - changefeed serves the change feed, inbound takes writes from other clusters, and inventory
//     describes the node's replicas to fronts.
//   - host opens and closes replicas as the meta servers direct.
//   - shard runs one replica: raft, leases, snapshots and splits.
//   - command encodes log entries, apply executes them, and read answers reads.
//   - engine is the interface to storage, and record the format of stored values.
//   - storage manages the disks, and restore fetches the first data of a restored table.
//   - compact, sweep, index, bulkload, duplicate, archive and saver work in the background. upkeep
//     tells them what to work on, and jobs when and how fast.
//   - service and console answer meta servers and operators.
package replica
