// Package diskread schedules the reads of a replica server, so that those which need the disk delay no others. It
// decides where and when a read runs. The read itself and its answer are up to an Owner, which package gate supplies.
// See docs/design/0050-direct-gets.md.
//
// A read first runs where others wait for it: on its connection's goroutine, or on one of a few workers.
// So it is confined to memory there, which lets cached reads overtake those that need the disk.
//
// A get that fails has asked the disk for its block. It waits in the fetchQueue, and is then tried in
// memory again. Any other read starts again on one of many workers, which block on the disk.
//
// Even that first lookup takes ten times as long as a cached get. So while a shard's gets need the disk,
// and come several at a time, only the row cache is asked at first. The rest is left to the lookupQueue.
package diskread

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/replica/read"
)

// Owner is the request to which a Read belongs. Once it has answered or rejected the request, the Read may be
// serving another one and must not be touched.
type Owner interface {
	Kind() Kind
	// Shard tells whether recent reads of the request's shard were large or cold.
	Shard() *read.Reader
	// Terms returns the table whose turn the read takes in a queue, its deadline, and since when it waits.
	Terms() (table int32, ticket overload.Ticket, since time.Time)
	// Start is called when the read leaves a queue. It returns false if it has rejected the request as too late.
	Start(now time.Time) bool
	// Run reads from Read.Source, and answers or calls Read.Missed.
	Run()
	// LookUp is Run for a batch. It keeps what a get has found for Answer, and returns an engine.ErrNotInMemory
	// as miss. With neither, it has disposed of the request. fetched says that a block was fetched for it.
	LookUp(fetched bool) (found bool, miss error)
	// Answer sends what LookUp has found.
	Answer(now time.Time)
	// Reject ends the request with an error.
	Reject(err error)
}

// Kind classifies reads by their cost.
type Kind uint8

// The kinds.
const (
	Query      Kind = iota // several records
	Get                    // one record
	BriefQuery             // a query that costs no more than a get
	Scan                   // a page of a scan
)

func (k Kind) brief() bool { return k == Get || k == BriefQuery }

// Scheduler has the queues and workers for the reads of one server. It is safe for concurrent use.
type Scheduler struct {
	lookups   lane
	scans     lane
	coldGets  lookupQueue
	fetches   fetchQueue
	coldBytes atomic.Int64 // see maxColdBytes
	diskReads prometheus.Counter
}

// New starts the workers. Close ends them.
func New(reg prometheus.Registerer) *Scheduler {
	return &Scheduler{
		lookups: newLane(diskLookups), scans: newLane(diskScans),
		diskReads: obs.Counter(reg, "arion_replica_disk_reads_total",
			"Read requests that waited for the disk because their records were not in memory."),
	}
}

// Close rejects further reads, and returns when the queued ones have been answered.
func (s *Scheduler) Close() {
	s.coldGets.close()
	s.fetches.close()
	s.lookups.close()
	s.scans.close()
}
