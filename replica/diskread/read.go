package diskread

import (
	"errors"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/read"
)

const (
	// maxColdBytes limits the total size of the large records that are waiting for the disk at one time. Above
	// the limit, such reads block their connection's queue instead, which applies backpressure to the client.
	maxColdBytes = 4 << 20
	// maxFetches is the maximum number of blocks that a get fetches asynchronously, one at a time. Each fetch
	// restarts the lookup, so a get that needs more blocks is cheaper to run on a blocking worker.
	maxFetches = 8
)

// Read is the scheduler's state for one request. It is embedded in its Owner to avoid an allocation.
type Read struct {
	scheduler *Scheduler
	owner     Owner

	fetch     engine.Fetch // the block read being waited for
	fetches   int          // number of blocks fetched so far
	deferred  bool         // the read has been in the lookupQueue
	cold      bool         // the read runs on a worker that may block
	coldBytes int          // bytes reserved against maxColdBytes
	memory    read.Memory
	disk      read.Disk
}

// NewRead returns the initial scheduling state for a request, which is passed as the Owner.
func NewRead(s *Scheduler, owner Owner) Read { return Read{scheduler: s, owner: owner} }

// Release frees the read's reservation against maxColdBytes. Call it when the request finishes.
func (r *Read) Release() {
	if r.coldBytes > 0 {
		r.scheduler.coldBytes.Add(-int64(r.coldBytes))
	}
}

// Enqueue queues the read for a worker, or rejects it if it would wait too long.
func (r *Read) Enqueue() {
	table, ticket, since := r.owner.Terms()
	if !r.cold && r.owner.HasNeighbour() {
		ticket.Width = sharedWidth()
	}
	if err := r.workers().Add(table, r, ticket, since); err != nil {
		r.owner.Reject(err)
	}
}

func (r *Read) runAt(now time.Time) {
	if r.owner.Start(now) {
		r.owner.Run()
	}
}

// Source returns the data source for the request. If the read is allowed to block on the disk, the source reads
// all of the engine e. Otherwise the source reads only the data that is in memory. The repeatable argument sets
// read.Memory.Repeatable.
func (r *Read) Source(e engine.Engine, repeatable bool) read.Source {
	if r.cold {
		r.disk = read.Disk{Engine: e}
		return &r.disk
	}
	r.memory = read.Memory{Engine: e, Repeatable: repeatable, RowCacheOnly: r.owner.Shard().Cold() && r.mayDefer()}
	return &r.memory
}

// mayDefer reports whether the request is a get that can be batched with others in the lookupQueue.
func (r *Read) mayDefer() bool {
	if _, large := r.owner.Shard().Large(); large || r.owner.Kind() != Get || r.deferred || r.fetches > 0 {
		return false
	}
	return r.scheduler.coldGets.busy() || r.scheduler.fetches.busy()
}

// workers returns the worker pool for the request. Scans have separate pools, so that short reads do not wait
// behind them.
func (r *Read) workers() *overload.Workers[*Read] {
	lane := &r.scheduler.lookups
	if r.owner.Kind() == Scan {
		lane = &r.scheduler.scans
	}
	if r.cold {
		return lane.disk
	}
	return lane.memory
}

// Missed reschedules a read that failed because its data is not in memory. The miss argument is the read's
// error, and must match engine.ErrNotInMemory.
//
// The alone argument is true if no other request is waiting for the calling goroutine. In that case Missed may
// spin briefly until the disk delivers the data. The last argument is the time at which the read started.
func (r *Read) Missed(miss error, alone bool, begin time.Time) {
	switch {
	case errors.Is(miss, engine.ErrNotCached):
		r.deferLookup()
	case !r.beginFetch(miss):
		r.readBlocking()
	case alone && !r.deferred && r.scheduler.fetches.poll(r.fetch, begin):
		r.owner.Run()
	default:
		r.awaitFetch()
	}
}

// deferLookup moves a get to the lookupQueue. If the get would wait too long there or in the fetchQueue, it
// is rejected immediately, before it causes any disk I/O.
func (r *Read) deferLookup() {
	switch r.deferred = true; {
	case !r.scheduler.coldGets.admits(r) || !r.scheduler.fetches.admits(r):
		r.owner.Reject(overload.ErrOverloaded)
	case !r.scheduler.coldGets.add(r):
		r.owner.Run()
	}
}

// beginFetch records a cache miss, and reports whether the read should wait asynchronously for the block it
// has requested.
func (r *Read) beginFetch(miss error) bool {
	if r.fetches == 0 {
		r.scheduler.diskReads.Inc()
	}
	fetch, ok := errors.AsType[engine.Fetch](miss)
	if _, large := r.owner.Shard().Large(); !ok || large || r.fetches >= maxFetches {
		return false
	}
	r.fetch = fetch
	r.fetches++
	return true
}

func (r *Read) awaitFetch() {
	if !r.scheduler.fetches.add(r) {
		r.readBlocking()
	}
}

// readBlocking passes the read to a worker that is allowed to block on the disk.
func (r *Read) readBlocking() {
	r.cold = true
	if size, large := r.owner.Shard().Large(); large && r.owner.Kind().brief() {
		if r.scheduler.coldBytes.Add(int64(size)) > maxColdBytes {
			r.scheduler.coldBytes.Add(-int64(size))
			r.owner.Run()
			return
		}
		r.coldBytes = size
	}
	r.Enqueue()
}
