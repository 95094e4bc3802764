// Package shard runs one replica of one shard: a raft group member over
// a storage engine.
//
// # Writes
//
// Write puts a request into a bounded queue. One goroutine takes what has
// gathered, stamps it with the leader's clock and proposes it as one log entry,
// while a few earlier entries are still in flight; a lone writer proposes by itself, at once.
// Every replica applies entries in runs: one engine batch holds the data of a
// run and the applied index. The replica that proposed an entry recognises it by
// the envelope around it and answers its writes right after the batch is in the
// engine. An entry that was proposed and is not known to be applied has an unknown
// outcome (kv.ErrTimeout), unless raft says that another one was committed in its place.
//
// # Reads
//
// ReadBarrier answers when a read of the local engine is linearizable. A leader
// that has completed a ReadIndex begun at t0 holds a lease until t0 + Lease:
// internal/raft keeps every member of the quorum that acknowledged it from
// helping to elect another leader before that. Under a lease the barrier costs
// a clock reading. It implies that this replica has applied everything that was
// acknowledged to anybody: a write is acknowledged only by the replica that
// proposed it, after applying it; replicas do not propose on behalf of each
// other; and what former leaders acknowledged lies below the index of the
// ReadIndex, which completes after it is applied.
//
// internal/raft grants and ends the lease. Reads renew it once half of it is used up.
//
// # Snapshots
//
// The log is truncated on the strength of a flushed engine; there are no
// snapshot files at rest. A replica that is behind the log is streamed a
// checkpoint of the engine, writes it into a new directory and switches to it
// by replacing the file CURRENT; snapshot.go has the steps.
//
// # Files and goroutines
//
// Package host opens and closes shards, and package gate submits the requests of clients. A write
// passes through queue.go and proposer.go into raft, and comes back through machine.go, which
// leaves its meaning to package apply. A read without a lease passes through reader.go; every read
// borrows the engine from handle.go. dir.go describes the files on disk, and stream.go the format of
// snapshots.
//
// Each Shard runs two goroutines, the proposer and watch (leadership and membership), and a third
// while reads wait for a quorum. The state machine runs on raft's goroutines.
//
// # Terms
//
//   - A run is a sequence of consecutive log entries that is stored as one engine batch.
//   - A life of a replica lasts from Open to Close.
//   - A base is the checkpoint of its parent from which a shard made by a split starts.
//   - A rooted shard started with data that is not in its log: a base, a backup, or the engine of
//     the last surviving replica of an earlier group.
//   - The shard clock is the largest leader timestamp applied so far; see apply.State.
package shard
