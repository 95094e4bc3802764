package rocks

import (
	"time"

	"github.com/arionkv/arion/replica/engine/lsm"
)

// This file applies backpressure to writes. The engine reports the rate limit computed by lsm.Pressure, and
// the shard's leader enforces it by pausing before it proposes. A follower cannot control what it is sent, so
// once an upper threshold is reached, Apply itself also delays writes.

// heldBytesPerSec is the write rate, in bytes per second, to which Apply is limited once the merge backlog has
// reached its upper threshold.
const heldBytesPerSec = 2 << 20

// An allotment holds the inputs to one database's write admission that depend on the other databases.
type allotment struct {
	pool lsm.Space // see lsm.Pressure.Pool
	jobs float64   // the database's share of the merge workers
}

// A demand is the merge backlog and write load of a database at one tick.
type demand struct {
	device   uint64
	pressure lsm.Pressure
	level0   int64
	written  uint64 // bytes written since the last tick
}

// allot divides the merge workers among the databases. It returns one allotment for each demand, and reports
// whether any database is behind on merges. Databases that are behind normally share the workers equally. A
// database that has written more than the others gets a larger share, so that idle databases do not slow it
// down.
func allot(demands []demand, workers int) (all []allotment, anyBehind bool) {
	pools := map[uint64]lsm.Space{}
	for _, d := range demands {
		pools[d.device] = pools[d.device].Plus(d.pressure.Pooled())
	}
	var behind, written float64
	for _, d := range demands {
		if d.pressure.Pool = pools[d.device]; d.pressure.Fill(d.level0) > hurryFill {
			behind, written = behind+1, written+float64(d.written)
		}
	}
	for _, d := range demands {
		part := max(1/max(behind, 1), min(1, float64(d.written)/max(written, 1)))
		all = append(all, allotment{pools[d.device], part * float64(workers)})
	}
	return all, behind > 0
}

// Merges are urgent if the database's Fill exceeds urgentFill, or if it is being written at urgentShare of
// its admitted rate or more.
const urgentFill, urgentShare = 0.5, 0.6

// urgent reports whether writers are being delayed by the database's merges, or soon will be.
func (d demand) urgent(a allotment) bool {
	d.pressure.Pool = a.pool
	rate := d.pressure.WriteRate(d.level0, a.jobs)
	return d.pressure.Fill(d.level0) > urgentFill || rate > 0 && float64(d.written) >= urgentShare*float64(rate)*tick.Seconds()
}

func (s *store) pressure() lsm.Pressure {
	p := s.compactor.figures.Load().Pressure
	p.Pool = s.compactor.allotted.Load().pool
	return p
}

// fill returns the store's current lsm.Pressure.Fill.
func (s *store) fill() float64 { return s.pressure().Fill(s.compactor.level0.Load()) }

// writeRate returns the value of engine.Stats.WriteBytesPerSec.
func (s *store) writeRate() uint64 {
	return s.pressure().WriteRate(s.compactor.level0.Load(), s.compactor.allotted.Load().jobs)
}

// holdBack delays a write of the given size if merges are overwhelmed. The caller must have called
// store.enter.
func (s *store) holdBack(bytes int) {
	if s.fill() < 1 {
		return
	}
	pause := time.Duration(bytes) * time.Second / heldBytesPerSec
	s.opener.heldBack.Add(int64(pause))
	select {
	case <-time.After(pause):
	case <-s.life.Done():
	}
}

// Merges share the disk with the raft log, and their writes delay its syncs. Merges are therefore limited to
// the rate they need to keep up: a base rate per worker, plus a multiple of the rate at which writes are
// applied.
const (
	baseBytesPerSec = 32 << 20
	mergedPerByte   = 6
	// appliedDecay is the factor by which the estimated apply rate decays on each tick. Increases take effect
	// immediately.
	appliedDecay = 0.9
	// hurryFill is the Fill above which the merge rate limit is lifted, shortly before writers would be slowed.
	hurryFill = -0.05
)

// mergeRate returns the combined rate limit for all merges in bytes per second, or 0 for no limit. Unless a
// fixed limit is configured, merges are unlimited while there are no writes or while any database is behind.
func mergeRate(cfg Config, appliedPerSec float64, behind bool) uint64 {
	switch {
	case cfg.CompactionBytesPerSec > 0:
		return cfg.CompactionBytesPerSec
	case behind || appliedPerSec < 1:
		return 0
	}
	return uint64(cfg.Threads)*baseBytesPerSec + uint64(mergedPerByte*appliedPerSec)
}

// pacedNiceness is the nice value for merges that are not urgent. When CPU is contended, such a merge gets a
// third as much CPU time as a thread that serves clients.
const pacedNiceness = 5

// mergeNiceness returns the nice value for a merge that starts now. Merges run at a lower priority unless
// they are urgent, because a backlog that delays no writer should not make clients wait for the CPU.
func (o *Opener) mergeNiceness() int {
	if o.urgent.Load() {
		return 0
	}
	return pacedNiceness
}
