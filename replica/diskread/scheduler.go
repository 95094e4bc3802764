// Package diskread schedules the reads of a replica server so that reads that need the disk do not delay
// other reads. It decides where and when a read runs. Executing the read and replying are the job of an
// Owner, which package gate implements. See docs/design/0050-direct-gets.md.
//
// A read first runs on its connection's goroutine or on one of a few workers, where other requests queue
// behind it. At this stage it may only access memory, so that cached reads can overtake reads that need the
// disk.
//
// A get that misses the cache starts an asynchronous read of the missing block, waits in the fetchQueue, and
// is then retried in memory. Any other read that misses is restarted on a large pool of workers that may
// block on the disk.
//
// Even a first lookup that misses takes ten times as long as a cached get. So while a shard's gets need the
// disk and arrive concurrently, they initially check only the row cache, and the lookupQueue does the rest of
// the lookup.
package diskread

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/replica/read"
)

// An Owner is the request that a Read belongs to. After the Owner has answered or rejected the request, the
// Read may be reused for another request and must not be accessed.
type Owner interface {
	Kind() Kind
	// Shard returns the shard's Reader, which tracks whether recent reads were large or needed the disk.
	Shard() *read.Reader
	// Terms returns the parameters for queueing: the table, for fair scheduling; a ticket with the deadline;
	// and the time at which the request started waiting.
	Terms() (table int32, ticket overload.Ticket, since time.Time)
	// HasNeighbour reports whether another table is active on this server.
	HasNeighbour() bool
	// Start is called when the read is dequeued. It returns false if it rejected the request for having waited
	// too long.
	Start(now time.Time) bool
	// Run reads from Read.Source, and either replies or calls Read.Missed.
	Run()
	// LookUp is like Run, for a get in a batch. If the lookup completes, it saves the result for Answer and
	// returns found. If data is not in memory, it returns an engine.ErrNotInMemory as miss. If it returns
	// neither, it has finished handling the request. fetched is set if a block has already been fetched for the
	// get.
	LookUp(fetched bool) (found bool, miss error)
	// Answer sends the result that LookUp saved.
	Answer(now time.Time)
	// Reject fails the request with err.
	Reject(err error)
}

// Kind classifies reads by their cost.
type Kind uint8

// The kinds of read.
const (
	Query      Kind = iota // several records
	Get                    // one record
	BriefQuery             // a query that costs no more than a get
	Scan                   // a page of a scan
)

func (k Kind) brief() bool { return k == Get || k == BriefQuery }

// A Scheduler holds the read queues and workers of one server. It is safe for concurrent use.
type Scheduler struct {
	lookups   lane
	scans     lane
	coldGets  lookupQueue
	fetches   fetchQueue
	coldBytes atomic.Int64 // see maxColdBytes
	diskReads prometheus.Counter
}

// New returns a Scheduler and starts its workers. Call Close to stop them.
func New(reg prometheus.Registerer) *Scheduler {
	return &Scheduler{
		lookups: newLane(diskLookups), scans: newLane(diskScans),
		diskReads: obs.Counter(reg, "arion_replica_disk_reads_total",
			"Read requests that waited for the disk because their records were not in memory."),
	}
}

// Close rejects new reads, and waits until all queued reads have been answered.
func (s *Scheduler) Close() {
	s.coldGets.close()
	s.fetches.close()
	s.lookups.close()
	s.scans.close()
}
