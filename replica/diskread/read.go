package diskread

import (
	"errors"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/read"
)

const (
	// maxColdBytes bounds the large records that wait for the disk at once. Beyond it they are read in their
	// connection's queue, which keeps pace with the client.
	maxColdBytes = 4 << 20
	// maxFetches is how many blocks a get fetches one by one. Each repeats the lookup so far, so a get that
	// lacks more is cheaper on a worker that blocks.
	maxFetches = 8
)

// Read is the scheduler's state for one request. Its Owner contains it, so that it needs no allocation.
type Read struct {
	scheduler *Scheduler
	owner     Owner

	fetch     engine.Fetch // that it waits for
	fetches   int          // so far
	deferred  bool         // it has been in the lookupQueue
	cold      bool         // it runs on a worker that may block
	coldBytes int          // its share of maxColdBytes
	memory    read.Memory
	disk      read.Disk
}

// NewRead returns the state with which a request of owner begins.
func NewRead(s *Scheduler, owner Owner) Read { return Read{scheduler: s, owner: owner} }

// Release gives back what the read has reserved, when its request ends.
func (r *Read) Release() {
	if r.coldBytes > 0 {
		r.scheduler.coldBytes.Add(-int64(r.coldBytes))
	}
}

// Enqueue hands a read to the workers, or rejects it if it would wait too long.
func (r *Read) Enqueue() {
	table, ticket, since := r.owner.Terms()
	if err := r.workers().Add(table, r, ticket, since); err != nil {
		r.owner.Reject(err)
	}
}

func (r *Read) runAt(now time.Time) {
	if r.owner.Start(now) {
		r.owner.Run()
	}
}

// Source returns what the request is to read from. See read.Memory for repeatable.
func (r *Read) Source(e engine.Engine, repeatable bool) read.Source {
	if r.cold {
		r.disk = read.Disk{Engine: e}
		return &r.disk
	}
	r.memory = read.Memory{Engine: e, Repeatable: repeatable, RowCacheOnly: r.owner.Shard().Cold() && r.mayDefer()}
	return &r.memory
}

// mayDefer reports whether the request is a get that can share its lookup with others.
func (r *Read) mayDefer() bool {
	if _, large := r.owner.Shard().Large(); large || r.owner.Kind() != Get || r.deferred || r.fetches > 0 {
		return false
	}
	return r.scheduler.coldGets.busy() || r.scheduler.fetches.busy()
}

// workers returns those for the request. Scans have their own, so that short reads do not wait for them.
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

// Missed starts a read again that has failed with miss, an engine.ErrNotInMemory. alone says that nothing
// waits behind it on this goroutine, so that it may poll the disk for a moment after its begin.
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

// deferLookup leaves a get to the lookupQueue. One that would wait too long there or for its block is rejected
// now, before it has asked anything of the disk.
func (r *Read) deferLookup() {
	switch r.deferred = true; {
	case !r.scheduler.coldGets.admits(r) || !r.scheduler.fetches.admits(r):
		r.owner.Reject(overload.ErrOverloaded)
	case !r.scheduler.coldGets.add(r):
		r.owner.Run()
	}
}

// beginFetch counts a miss, and reports whether the read is to wait for the block that it has asked for.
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

// readBlocking hands a read to a worker that may wait for the disk.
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
