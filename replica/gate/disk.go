package gate

import (
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
)

// A read first runs where others wait for it: on its connection's goroutine, or on one of a few workers.
// So it is confined to memory there, which lets cached reads overtake those that need the disk.
//
// A get that fails has asked the disk for its block. It waits in the fetchQueue, and is then tried in
// memory again. Any other read starts again on one of many workers, which block on the disk.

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
	p.memory = read.Memory{Engine: e, Repeatable: p.Repeatable}
	return &p.memory
}

// workers returns those for the request. Scans have their own, so that short reads do not wait for them.
func (p *Pass) workers() *workers {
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
	if p.fetches == 0 {
		p.gate.metrics.diskReads.Inc()
	}
	_, large := p.replica.Reads.Large()
	if fetch, ok := errors.AsType[engine.Fetch](miss); ok && !large && p.fetches < maxFetches {
		p.fetch = fetch
		if p.fetches++; p.Alone && p.gate.fetches.poll(fetch, p.begin) {
			p.read()
			return
		}
		if p.gate.fetches.add(p) {
			return
		}
	}
	p.readBlocking()
}

// readFetched tries reads again as their blocks arrive. It answers the gets among them only after all are
// looked up, so that replies on one connection leave together.
func readFetched(batch []*Pass) {
	type result struct {
		pass   *Pass
		status kv.Status
		nowSec uint32
	}
	results := make([]result, 0, fetchBatch)
	for _, p := range batch {
		if p.started = time.Now(); p.rejectIfLate(p.started) {
			continue
		}
		p.fetch.Await()
		if _, large := p.replica.Reads.Large(); large || !p.Op.Point() || p.caller.Overdrawn() {
			p.read()
		} else if status, nowSec, ok := p.lookUpFetched(); ok {
			results = append(results, result{p, status, nowSec})
		}
	}
	now := time.Now()
	for _, r := range results {
		r.pass.found(r.status, &r.pass.record, r.nowSec, now)
	}
}

// lookUpFetched reads the record of a get into p.record. Without ok it has disposed of the request.
func (p *Pass) lookUpFetched() (status kv.Status, nowSec uint32, ok bool) {
	v := p.view()
	eng, err := p.replica.Acquire()
	if err != nil {
		p.refuse(kv.ErrUnknown) // the replica was closed a moment ago
		return 0, 0, false
	}
	defer eng.Release()
	v.Engine = p.source(eng.Engine)
	p.buf, status, err = p.replica.Reads.Get(v, p.key, p.buf[:0], &p.record)
	return status, v.NowSec, !p.unreadable(err)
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
	if !p.workers().run(p.onTask) {
		p.busy()
	}
}
