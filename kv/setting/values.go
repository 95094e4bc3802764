package setting

import (
	"math"
	"time"
)

// Values are the settings of one table, parsed. They share memory with their
// copies; do not modify what they point to.
type Values struct {
	DefaultTTL    uint32        // seconds given to writes without expiry, 0 = none
	Deny          Deny          // refusal of client requests
	SlowQuery     time.Duration // age at which a request is logged
	Audit         Audited       // requests of which a line is written
	IterationTime time.Duration // bound of one range read, 0 = none
	Model         Model         // what its records are
	KeyOrder      KeyOrder      // of a table of model ordered
	PythonShards  PythonShards  // of the same
	Shards        int           // that a new table begins with, 0 = as many as are useful
	MaxValueSize  int           // bytes of the largest value, or of those of one request
	MultiGetRows  int           // most records that a multi_get examines and returns

	LeaderZones []string // that are preferred for its leaders

	Indexes       []Index // of a table of model bins
	RecordIndexes []Index // of a table of model records
	BulkLoad      BulkLoad
	Duplicates    []Duplication
	NamedAtMS     uint64 // 0 if the table is not known to have had another name
	Source        Source // of the backup that it began with
	Changes       Changes
	Throttling    Throttling
	ChargeWork    bool
	Compaction    Compaction
	Tuning        Tuning
	Redis         Redis
	Rules         *Rules // that delete records or change their expiry, nil = none
}

// Audited selects the requests that are written to the audit log.
type Audited uint8

// Covers reports whether a write, or else a read, is selected.
func (a Audited) Covers(write bool) bool { return a == AuditAll || a == AuditWrites && write }

// The kinds of Audited.
const (
	AuditNone Audited = iota
	AuditWrites
	AuditAll
)

// Changes configures the retention of a table's change feed. A change is deleted when it is older
// than Keep, or earlier if the feed of its shard exceeds MaxBytes.
type Changes struct {
	Keep     time.Duration // 0 = nothing
	MaxBytes uint64        // of a shard
	Archive  string        // URL of a store, empty = none
	// OldValues and Expiries are added for the consumers that ask for them.
	OldValues, Expiries bool
}

// LargestValue is the most that MaxValueSize can be. Four such writes may be in a
// shard's log at once, which holds 64 MB of them in memory.
const LargestValue = 16 << 20

// Deny says which client requests are refused, and how.
type Deny struct {
	Reads, Writes bool
	// Reconfigure sends clients to ask who leads, and Standby answers them with an error that ends
	// their attempts. With neither they get no answer.
	Reconfigure, Standby bool
}

// Throttling limits the requests of a table, all nodes together.
type Throttling struct {
	Write, WriteBytes Throttle
	Read, ReadBytes   Throttle
	Backup            Throttle // reads that may be stale
}

// Throttle is one limit of requests or bytes. The zero Throttle is none.
//
// Delay alone makes requests wait for their turn at its rate. Beside Reject it
// slows callers down by up to its pause and lets them pass: the hard limit is
// then the other. Requests over Reject are refused.
type Throttle struct{ Delay, Reject Limit }

// Limit is one part of a Throttle.
type Limit struct {
	PerSec float64 // requests or bytes, 0 = no limit
	// Pause is how long a rejected request waits for its answer, and how long a
	// delayed one waits at most when there is a reject limit as well.
	Pause time.Duration
}

// Compaction says when replicas are compacted beyond what the engine does anyway.
type Compaction struct {
	Disabled   bool // stop what runs, start nothing
	MaxRunning int  // of the table at once on a node; 0 starts none
	Once       Once
	Daily      Daily
}

// Unbounded is the MaxRunning of a table that says nothing.
const Unbounded = math.MaxInt32

// Once asks for one compaction of every replica.
type Once struct {
	// AtUnixSec: every replica whose last compaction began before is to be
	// compacted, as soon as its node's clock has reached it. 0 = never.
	AtUnixSec int64
	Bottom    Bottom
	TTL       TTLOrder // see Values.OrdersTTL
}

// Daily asks for a compaction at times of day, in the local time of the node.
type Daily struct {
	Minutes []int // since midnight, ascending
	Bottom  Bottom
}

// Bottom is what a compaction does with the last level, where most records lie.
type Bottom uint8

// The choices of Bottom. replica/engine/rocks/native/src/db.cc has them in the same order.
const (
	BottomOnce  Bottom = iota // rewritten, but for what this compaction put there
	BottomForce               // rewritten, all of it
	BottomSkip                // left alone, so that its deleted and expired records stay
)

// Tuning are settings of storage engines that can change while they run. The zero
// Tuning is what an engine opens with.
type Tuning struct {
	Scenario      Scenario
	MemtableBytes uint64 // size at which a memtable is flushed, 0 = the server's
	NoCacheFill   bool   // reads leave the caches as they are
	Compression   Compression
}

// Compression is how the oldest files of a table are compressed. Newer ones always use LZ4.
type Compression uint8

// The compressions.
const (
	CompressionLZ4  Compression = iota
	CompressionZSTD             // smaller files, slower reads and compactions
)

// Scenario is what a table is mostly used for.
type Scenario uint8

// The scenarios.
const (
	ScenarioNormal      Scenario = iota
	ScenarioPreferWrite          // compactions give way to writes: reads get slower, bursts faster
	ScenarioBulkLoad             // no compaction at all until the scenario ends
)
