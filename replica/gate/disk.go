package gate

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
)

// A read first runs where others wait for it: on its connection's goroutine, or on one of a few workers.
// So it is confined to memory there. One that needs the disk starts again on one of many workers, which
// keeps the disk's queue full and lets cached reads overtake it.

// maxColdBytes bounds the large records that wait for the disk at once. Beyond it they are read in their
// connection's queue, which keeps pace with the client.
const maxColdBytes = 4 << 20

// source returns what the request is to read from.
func (p *Pass) source(e engine.Engine) read.Source {
	if p.cold {
		p.disk = read.Disk{Engine: e}
		return &p.disk
	}
	repeatable := p.Repeatable || p.Routed
	switch p.query.(type) {
	case kv.Resume: // its cursor can be used only once
		return e
	case *kv.TxnGet:
		repeatable = true
	}
	p.memory = read.Memory{Engine: e, Repeatable: repeatable}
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

// readFromDisk starts a read again that has not found its records in memory.
func (p *Pass) readFromDisk() {
	p.cold = true
	p.gate.metrics.diskReads.Inc()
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
