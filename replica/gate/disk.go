package gate

import (
	"errors"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
)

// A read first runs where others wait for it: on its connection's goroutine, or on one of a few workers.
// So it is confined to memory there, which lets cached reads overtake those that need the disk.
//
// A get that fails has asked the disk for its block. It waits in the fetchQueue, and is then tried in
// memory again. Any other read starts again on one of many workers, which block on the disk.
//
// Even that first lookup takes ten times as long as a cached get. So while a shard's gets need the disk,
// and come several at a time, only the row cache is asked at first. The rest is left to the lookupQueue.

const (
	// maxColdBytes bounds the large records that wait for the disk at once. Beyond it they are read in their
	// connection's queue, which keeps pace with the client.
	maxColdBytes = 4 << 20
	// maxFetches is how many blocks a get fetches one by one. Each repeats the lookup so far, so a get that
	// lacks more is cheaper on a worker that blocks.
	maxFetches = 8
)

// diskState is the part of a Pass for a read that may need the disk.
type diskState struct {
	fetch     engine.Fetch // that it waits for
	fetches   int          // so far
	deferred  bool         // it has been in the lookupQueue
	cold      bool         // it runs on a worker that may block
	coldBytes int          // its share of maxColdBytes
	memory    read.Memory
	disk      read.Disk
}

// source returns what the request is to read from.
func (p *Pass) source(e engine.Engine) read.Source {
	if p.cold {
		p.disk = read.Disk{Engine: e}
		return &p.disk
	}
	p.memory = read.Memory{Engine: e, Repeatable: p.Repeatable, RowCacheOnly: p.replica.Reads.Cold() && p.mayDefer()}
	return &p.memory
}

// mayDefer reports whether the request is a get that can share its lookup with others.
func (p *Pass) mayDefer() bool {
	if _, large := p.replica.Reads.Large(); large || !p.Op.Point() || p.deferred || p.fetches > 0 {
		return false
	}
	return p.gate.coldGets.busy() || p.gate.fetches.busy()
}

// workers returns those for the request. Scans have their own, so that short reads do not wait for them.
func (p *Pass) workers() *overload.Workers[*Pass] {
	lane := &p.gate.lookups
	if p.Op == load.GetScanner || p.Op == load.Scan {
		lane = &p.gate.scans
	}
	if p.cold {
		return lane.disk
	}
	return lane.memory
}

// readFromDisk starts a read again that has failed with miss, an engine.ErrNotInMemory.
func (p *Pass) readFromDisk(miss error) {
	switch {
	case errors.Is(miss, engine.ErrNotCached):
		p.deferLookup()
	case !p.beginFetch(miss):
		p.readBlocking()
	case p.Alone && !p.deferred && p.gate.fetches.poll(p.fetch, p.begin):
		p.read()
	default:
		p.awaitFetch()
	}
}

// deferLookup leaves a get to the lookupQueue. One that would wait too long there or for its block is rejected
// now, before it has asked anything of the disk.
func (p *Pass) deferLookup() {
	switch p.deferred = true; {
	case !p.gate.coldGets.admits(p) || !p.gate.fetches.admits(p):
		p.refuse(overload.ErrOverloaded)
	case !p.gate.coldGets.add(p):
		p.read()
	}
}

// beginFetch counts a miss, and reports whether the read is to wait for the block that it has asked for.
func (p *Pass) beginFetch(miss error) bool {
	if p.fetches == 0 {
		p.gate.metrics.diskReads.Inc()
	}
	fetch, ok := errors.AsType[engine.Fetch](miss)
	if _, large := p.replica.Reads.Large(); !ok || large || p.fetches >= maxFetches {
		return false
	}
	p.fetch = fetch
	p.fetches++
	return true
}

func (p *Pass) awaitFetch() {
	if !p.gate.fetches.add(p) {
		p.readBlocking()
	}
}

// readBlocking hands a read to a worker that may wait for the disk.
func (p *Pass) readBlocking() {
	p.cold = true
	if size, large := p.replica.Reads.Large(); large && (p.Op.Point() || p.Brief) {
		if p.gate.coldBytes.Add(int64(size)) > maxColdBytes {
			p.gate.coldBytes.Add(-int64(size))
			p.read()
			return
		}
		p.coldBytes = size
	}
	p.enqueue()
}
