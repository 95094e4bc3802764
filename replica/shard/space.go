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

// The log entries of background work make every replica write data, and they bypass the gate's disk space
// check. Each replica therefore reports its free space to its leader, which limits background work based on
// the replica with the least space.

// Disks represents the disks that a replica writes to.
type Disks interface {
	// Measure refreshes the free space figures that the other methods use.
	Measure()
	// Full reports whether the disks are so full that clients may only delete.
	Full() bool
	// SpaceAfter returns the disk space level that would result from writing the given number of bytes.
	SpaceAfter(bytes int64) raft.Space
}

// WatchDisks updates the replica's disk space level. It is called about once a second, with disks that have
// just been measured.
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

// growth triggers a new measurement of free disk space after each megabyte that the engine stores. Measuring
// once a second is not enough, because a background rewrite can use up more than the reserved space in one
// second.
type growth struct {
	measure atomic.Pointer[func(*Handle)]
	bytes   int // bytes stored since the last measurement
}

func (g *growth) add(h *Handle, bytes int) {
	const step = 1 << 20
	g.bytes += bytes
	if measure := g.measure.Load(); g.bytes >= step && measure != nil {
		g.bytes = 0
		(*measure)(h)
	}
}

// DiskLow reports whether any replica is so low on disk space that the remainder is reserved for client
// writes.
func (p *Shard) DiskLow() bool { return p.group.WorstSpace() >= raft.SpaceLow }

// hasSpaceFor reports whether all replicas have enough disk space for one step of a background pass over the
// records. The argument is true if the pass will eventually free space.
func (p *Shard) hasSpaceFor(frees bool) bool { return allowsPass(p.group.WorstSpace(), frees) }

// onlyReserveLeft reports whether any replica has used up all its disk space except the reserve. Background
// passes over the records are not allowed to use the reserve.
func (p *Shard) onlyReserveLeft() bool { return p.group.WorstSpace() >= raft.SpaceSpent }

var errPassLacksSpace = fmt.Errorf("%w: a replica has no space to finish a large change to this hash key",
	kv.ErrNoSpace)

// refuseIfPassesLackSpace rejects the writes that are waiting for a background rewrite, if there is too little
// disk space for the rewrite to run. Those writes would otherwise time out without revealing the cause.
func (r *proposer) refuseIfPassesLackSpace() {
	if r.waiting.count.Load() == 0 || !r.p.onlyReserveLeft() {
		return
	}
	for _, w := range r.waiting.take(func(w *waiter) bool { return r.heldUp(w.op) }) {
		r.p.refuse(w.done, errPassLacksSpace)
	}
}

// allowsPass reports whether a pass may run at the given disk space level. A pass that eventually frees space
// may run on a full disk, but may not use the reserved space.
func allowsPass(space raft.Space, frees bool) bool {
	return space < raft.SpaceFull || frees && space < raft.SpaceSpent
}

// detailsFor returns the details that the change feed records for an entry of the given kind. If the feed stores
// old values, a delete uses as much space as it frees. Old values are therefore omitted from all entries while a
// full disk restricts clients to deletes. They are also omitted from background rewrites, expiries and sweeps
// while any replica's disk is full.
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

// PushClockForFeed proposes an empty log entry if an idle shard needs one to discard old changes from its change
// feed. A shard needs an entry to disable the feed. It also needs entries to age changes, because age is
// measured by the shard clock, which advances only with log entries.
//
// The argument is the retention period, or 0 if changes are not trimmed by age. The leader calls the method
// about once a second. It does not block.
func (p *Shard) PushClockForFeed(keep time.Duration) {
	const pause = 2 * time.Second
	k := p.machine.kept.Load()
	if k.from == 0 || p.ClockAhead().Abs() < pause {
		return
	}
	due := !p.follow.Load()
	if !due && keep > 0 {
		// A read error is ignored here, because ForgetChanges will encounter it too.
		_ = p.eachChange(k.from, k.base+p.AppliedIndex(), func(_ uint64, batch []byte) bool {
			end := feed.Stamp(batch) + uint64((keep + keep/slack).Milliseconds())
			due = p.ClockMS() <= end && end < p.NowMS()
			return false
		})
	}
	if due {
		p.PushClock(func(error) {}) // on failure, the next call retries
	}
}
