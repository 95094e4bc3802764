package rocks

import (
	"time"

	"github.com/arionkv/arion/replica/engine/lsm"
)

// The engine asks for the rate of lsm.Pressure, and the leader of a shard keeps it by pausing before it
// proposes. A follower has no say in what it is sent, so from a second mark on Apply itself waits.

// heldBytesPerSec is the rate of Apply then.
const heldBytesPerSec = 2 << 20

// allotment is what the admission of one database takes from the state of the others.
type allotment struct {
	pool lsm.Space // see lsm.Pressure.Pool
	jobs float64   // its share of the workers
}

// demand is the state of a database at a tick.
type demand struct {
	device   uint64
	pressure lsm.Pressure
	level0   int64
	written  uint64 // bytes since the last tick
}

// allot returns an allotment for each demand, and whether any database is behind. Those that are share the workers
// equally. One that has written more than the others gets more, so that idle databases do not slow it.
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

// Merges are urgent from urgentFill on, or when a database is written at urgentShare of the rate that it admits.
const urgentFill, urgentShare = 0.5, 0.6

// urgent reports whether writers wait for the merges of a database, or soon will.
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

// fill is lsm.Pressure.Fill.
func (s *store) fill() float64 { return s.pressure().Fill(s.compactor.level0.Load()) }

// writeRate is engine.Stats.WriteBytesPerSec.
func (s *store) writeRate() uint64 {
	return s.pressure().WriteRate(s.compactor.level0.Load(), s.compactor.allotted.Load().jobs)
}

// holdBack delays a write of so many bytes if the database is overwhelmed. The store must be entered.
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

// Merges share the disk with the raft log, whose syncs wait behind their writes. So they write no faster
// than it takes to keep up: a base rate for each worker, and a multiple of what is applied.
const (
	baseBytesPerSec = 32 << 20
	mergedPerByte   = 6
	// appliedDecay is what remains of the applied rate after each tick. It rises at once.
	appliedDecay = 0.9
	// hurryFill lifts the limit shortly before writers would be slowed.
	hurryFill = -0.05
)

// mergeRate returns the bytes per second for all merges together, or 0 for no limit. Unless one is
// configured, there is none while nothing is written, or while a database is behind.
func mergeRate(cfg Config, appliedPerSec float64, behind bool) uint64 {
	switch {
	case cfg.CompactionBytesPerSec > 0:
		return cfg.CompactionBytesPerSec
	case behind || appliedPerSec < 1:
		return 0
	}
	return uint64(cfg.Threads)*baseBytesPerSec + uint64(mergedPerByte*appliedPerSec)
}

// pacedNiceness leaves a merge a third of the processor time that a thread which serves clients gets,
// where they compete for it.
const pacedNiceness = 5

// mergeNiceness returns how much a merge that begins now lowers its priority. It does so unless merges
// are urgent: a backlog that holds up nobody is no reason to make clients wait for a processor.
func (o *Opener) mergeNiceness() int {
	if o.urgent.Load() {
		return 0
	}
	return pacedNiceness
}
