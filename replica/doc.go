// Package replica has no code. The packages below it are the parts of a replica server, which
// cmd/arion/replica assembles:
//   - gate admits the requests of all protocols, with throttle for rate limits and load and hotkey
//     for statistics. peer carries those that it forwards to other servers.
//   - host opens and closes replicas as the meta servers direct.
//   - shard runs one replica: raft, leases, snapshots and splits.
//   - command encodes log entries, apply executes them, and read answers reads.
//   - engine is the interface to storage, and record the format of stored values.
//   - storage manages the disks, and restore fetches the first data of a restored table.
//   - compact, sweep, index, bulkload, duplicate, archive and saver work in the background. upkeep
//     tells them what to work on, and jobs when and how fast.
//   - service and console answer meta servers and operators.
package replica
