package shard

import (
	"math"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// figures caches the engine's statistics for reports. They are refreshed for each report while the
// engine is busy, and otherwise every restInterval: with hundreds of idle shards, collecting them
// took a thirtieth of the server's processor time.
type figures struct {
	mu      sync.Mutex
	handle  *Handle
	applied uint64
	asked   time.Time
	stats   engine.Stats
	slots   key.Slots
	own     uint64 // see ownBytes
	// contents were measured with these indexes, this oldest version of the feed, and with or without timers.
	contents  Contents
	indexes   *kv.Indexes
	feedFrom  uint64
	hasTimers bool
	// churned is when the files of a large shard last changed much.
	churned time.Time
}

// restInterval is how old figures of an engine at rest may be.
const restInterval = 10 * time.Second

// A shard of largeBytes counts as being rewritten for churnTime after its size has changed by churnBytes.
const (
	largeBytes, churnBytes = 256 << 20, 8 << 20
	churnTime              = 10 * time.Second
)

// churning reports whether a large shard is written to so fast that its files are replaced.
func (f *figures) churning(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stats.WriteDelayed || !f.churned.IsZero() && now.Sub(f.churned) < churnTime
}

// size returns the shard's own bytes on disk plus its memtables, or 0 if the engine is closed.
// Whenever it refreshes the statistics, it also checks them for write stalls.
func (f *figures) size(p *Shard, slots key.Slots) int64 {
	h, err := p.Acquire()
	if err != nil {
		return 0
	}
	defer h.Release()
	f.mu.Lock()
	defer f.mu.Unlock()
	applied, now := p.AppliedIndex(), time.Now()
	same := h == f.handle && slots == f.slots
	if same && applied == f.applied && f.resting() && now.Sub(f.asked) < restInterval {
		return int64(f.own + f.stats.MemtableBytes)
	}
	stats := h.Stats()
	if !same || stats.SizeBytes != f.stats.SizeBytes {
		f.own = ownBytes(h.Engine, stats.SizeBytes, slots)
	}
	indexes, feedFrom := p.Indexes(), p.machine.kept.Load().storedFrom
	hasTimers := p.machine.timers.Load().Run()
	sameState := indexes == f.indexes && feedFrom == f.feedFrom && hasTimers == f.hasTimers
	if !same || stats.SizeBytes != f.stats.SizeBytes || !sameState {
		f.contents = contentsOf(h.Engine, indexes, feedFrom, hasTimers)
		f.hasTimers = hasTimers
		f.indexes, f.feedFrom = indexes, feedFrom
	}
	if was, is := f.stats.SizeBytes, stats.SizeBytes; same && is >= largeBytes && max(was, is)-min(was, is) >= churnBytes {
		f.churned = now
	}
	f.handle, f.slots, f.applied, f.asked, f.stats = h, slots, applied, now, stats
	p.stall.look(p, f.stats)
	return int64(f.own + f.stats.MemtableBytes)
}

// Storage returns the engine's statistics as of the last report. It does not call the engine.
func (p *Shard) Storage() engine.Stats {
	p.figures.mu.Lock()
	defer p.figures.mu.Unlock()
	return p.figures.stats
}

// ownBytes is the size on disk without kept changes and the records of other slots. Both halves of a split
// begin with all files: if these counted, they would be too large again, and split down to single partitions.
func ownBytes(e engine.Engine, total uint64, slots key.Slots) uint64 {
	s, ok := e.(engine.Sizer)
	if !ok {
		return total
	}
	first, end := key.AllSlots.Bounds()
	lower, upper := slots.Bounds()
	foreign := s.SizeOf(first, lower) + s.SizeOf(upper, end)
	if foreign > 0 { // index entries are not ordered by slot, so they are shared out like the records
		share := float64(foreign) / float64(foreign+s.SizeOf(lower, upper))
		foreign += uint64(share * float64(s.SizeOf(engine.IndexPrefix, engine.IndexesEnd)))
	}
	return total - min(total, foreign+s.SizeOf(apply.ChangesRange(1, math.MaxUint64)))
}

// resting reports whether nothing went on in the engine when it was asked.
func (f *figures) resting() bool {
	s := &f.stats
	return s.RunningCompactions == 0 && s.RunningFlushes == 0 && !s.WriteDelayed && !s.WriteStopped && s.BackgroundError == nil
}
