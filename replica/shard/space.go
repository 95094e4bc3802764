package shard

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/command"
)

// All replicas store what background work makes of its entries, and these do not pass the gate. So each replica tells
// its leader how much space it has, and the work goes by the worst.

// Disks are those that a replica writes to.
type Disks interface {
	// Measure renews what the other methods go by.
	Measure()
	// Full reports whether clients may only delete.
	Full() bool
	// SpaceAfter returns what is left after so many more bytes.
	SpaceAfter(bytes int64) raft.Space
}

// WatchDisks is called about once a second, with disks that have just been measured.
func (p *Shard) WatchDisks(d Disks) {
	judge := func(unflushed uint64) {
		p.diskFull.Store(d.Full())
		p.group.SetSpace(d.SpaceAfter(int64(unflushed)))
	}
	judge(p.Storage().MemtableBytes)
	p.machine.growth.measure.Store(new(func(h *Handle) {
		d.Measure()
		judge(h.Stats().MemtableBytes)
	}))
}

// growth has the disks measured as the engine grows. A pass can write more in a second than the reserve holds.
type growth struct {
	measure atomic.Pointer[func(*Handle)]
	bytes   int // stored since then
}

func (g *growth) add(h *Handle, bytes int) {
	const step = 1 << 20
	g.bytes += bytes
	if measure := g.measure.Load(); g.bytes >= step && measure != nil {
		g.bytes = 0
		(*measure)(h)
	}
}

// DiskLow reports whether the space that some replica has left belongs to the writes of clients.
func (p *Shard) DiskLow() bool { return p.group.WorstSpace() >= raft.SpaceLow }

// hasSpaceFor reports whether all replicas can take a step of a pass.
func (p *Shard) hasSpaceFor(frees bool) bool { return allowsPass(p.group.WorstSpace(), frees) }

// onlyReserveLeft reports whether some replica has no space for any pass.
func (p *Shard) onlyReserveLeft() bool { return p.group.WorstSpace() >= raft.SpaceSpent }

var errPassLacksSpace = fmt.Errorf("%w: a replica has no space to finish a large change to this hash key",
	kv.ErrNoSpace)

// refuseIfPassesLackSpace tells the cause to the writes that would otherwise wait for a pass until their time is up.
func (r *proposer) refuseIfPassesLackSpace() {
	if r.waiting.count.Load() == 0 || !r.p.onlyReserveLeft() {
		return
	}
	for _, w := range r.waiting.take(func(w *waiter) bool { return r.heldUp(w.op) }) {
		r.p.refuse(w.done, errPassLacksSpace)
	}
}

// allowsPass lets a pass that frees space in the end use a full disk, but not its reserve.
func allowsPass(space raft.Space, frees bool) bool {
	return space < raft.SpaceFull || frees && space < raft.SpaceSpent
}

// detailsFor returns what the feed gets of an entry. Old values would make a delete take as much space as it
// frees. So they are left out while clients may only delete, and from passes while any replica's disk is full.
func (p *Shard) detailsFor(kind command.Kind) command.Details {
	details := p.wantedDetails()
	if details&command.OldValues == 0 {
		return details
	}
	pass := kind == command.KindRewrite || kind == command.KindExpire || kind == command.KindSweep
	if !p.diskFull.Load() && (!pass || p.hasSpaceFor(false)) {
		return details
	}
	const warnEvery = 60 // seconds
	if period := time.Now().Unix() / warnEvery; p.warnedOfOldValues.Swap(period) != period {
		p.log.Warn("a disk is full, so deletes and expiries are added to the change feed without their old values")
	}
	return details &^ command.OldValues
}

// PushClockForFeed lets a shard without writes give up changes that are not to be kept. The feed is switched off by an
// entry, and ages by the shard clock, which only entries move. keep is 0 if age does not count.
// The leader calls it about once a second. It does not wait.
func (p *Shard) PushClockForFeed(keep time.Duration) {
	const (
		worthBytes = 1 << 20 // of waking an idle shard
		pause      = 2 * time.Second
	)
	k := p.machine.kept.Load()
	if k.from == 0 || p.ClockAhead().Abs() < pause {
		return
	}
	due := !p.follow.Load()
	if !due && keep > 0 && k.bytes >= worthBytes {
		// ForgetChanges meets a failed read too.
		_ = p.eachChange(k.from, k.base+p.AppliedIndex(), func(_ uint64, batch []byte) bool {
			end := feed.Stamp(batch) + uint64((keep + keep/slack).Milliseconds())
			due = p.ClockMS() <= end && end < p.NowMS()
			return false
		})
	}
	if due {
		p.PushClock(func(error) {}) // the next call tries again
	}
}
