// Package replica contains no code. Its subpackages are the components of a replica server, which
// cmd/arion/replica assembles:
//   - gate admits the requests of all protocols. It uses throttle for rate limits, load and hotkey for
//     statistics, and diskread to schedule reads.
//   - route sits above the gate and sends each request to its shard's leader. peer is its transport to other
//     servers.
//   - changefeed serves the change feed, inbound accepts writes from other clusters, and inventory lists the
//     node's replicas for the fronts.
//   - host opens and closes replicas as directed by the meta servers.
//   - shard runs one replica: raft, leases, snapshots and splits.
//   - command encodes log entries, apply executes them, and read serves reads.
//   - engine is the storage interface, and record defines the format of stored values.
//   - storage manages the disks, and restore fetches the initial data of a restored table.
//   - compact, sweep, index, bulkload, duplicate, archive and saver do background work. upkeep selects their
//     work, and jobs schedules and paces it.
//   - service and console handle calls from meta servers and operators.
package replica
