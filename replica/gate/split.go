package gate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/shard"
)

// A split leaves some slots without a leader for a moment: the parent has given them up,
// and the child, which is going to be led from the same server, is not at work yet. Their
// requests wait here and go on to the child, so that clients notice only a pause. They wait
// for shard.HandoverTime until the child opens, and as long until it leads; then the client
// gets the refusal after all.
//
// One rule keeps writes in order: a write goes to the child only when no earlier one is still on its way there,
// either unanswered at the parent or parked. shard.Handover counts both kinds.

const (
	// maxParked bounds the requests that wait; their bytes are bounded by the fronts.
	maxParked = 1 << 16
	// parkedPoll is how often they look for the child. Splits are rare and short.
	parkedPoll = time.Millisecond
)

// parked are the requests that wait for the children of splits.
type parked struct {
	// refusals counts the requests that were parked because a shard had refused them. It is written under mu.
	refusals atomic.Uint64
	wg       sync.WaitGroup

	mu      sync.Mutex
	passes  []*Pass
	count   uint64 // of all that were ever added
	running bool   // a goroutine is seeing to them
	closed  bool
}

// splitState is the part of a Pass for a request that meets a split.
type splitState struct {
	handover *shard.Handover // that counts the write, as submitted or as parked; nil unless it keepsOrder
	rank     uint64          // its place among the parked requests; 0 until it is parked
}

// afterReturned is added to the rank of requests that the parent has not returned. Those that it has
// returned are older, however late they are parked.
const afterReturned = 1 << 62

var errParkedFull = fmt.Errorf("%w: too many requests are waiting for a shard split to finish", kv.ErrBusy)

// mustFollow reports whether a write has to be parked, because its replica has given the slot away or earlier
// writes are on their way to it.
func (p *Pass) mustFollow() bool {
	if !p.replica.Slots().Has(p.slot) {
		return true
	}
	h := p.lastHandover()
	return h != nil && h.Pending() && p.keepsOrder()
}

// keepsOrder reports whether the request is a write that must not overtake others. The step of a transaction on hash
// keys may, and must: an earlier write may be waiting at the parent for a lock that only this step can end.
func (p *Pass) keepsOrder() bool {
	_, isStep := p.write.(*kv.KeyStep)
	return p.Op.Write() && !isStep
}

// lastHandover returns the counts of the split that has moved the request's slot on this server, or nil.
func (p *Pass) lastHandover() *shard.Handover {
	parent := p.replica
	if parent.Slots().Has(p.slot) {
		if !parent.BornOfSplit() {
			return nil
		}
		route := p.gate.host.Route(p.Table)
		if route == nil {
			return nil
		}
		if parent = route.At(uint16(parent.Made().From - 1)); parent == nil { // a parent keeps the lower slots
			return nil
		}
	}
	return parent.Handover(p.slot)
}

// park holds a request back if err is due to a split in progress: either the parent has just given
// the slot away, or the child has no leader yet. Both errors guarantee that the request had no
// effect, so it can be submitted again. If park returns true, the queue owns the Pass.
func (p *Pass) park(err error) bool {
	moved := errors.Is(err, kv.ErrForeign) && (p.replica.HandsOver(p.slot) || p.Op.Write() && !p.replica.Slots().Has(p.slot))
	early := errors.Is(err, kv.ErrNotLeader) && p.replica.TakesOver()
	return (moved || early) && p.gate.parked.add(p, err)
}

// add parks p and starts the polling goroutine if none runs. refusal is the shard's error, or nil if p was not
// submitted. It returns false if the queue is full or closed.
func (q *parked) add(p *Pass, refusal error) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.passes) >= maxParked {
		return false
	}
	if q.count++; p.rank == 0 {
		if p.rank = q.count; !errors.Is(refusal, kv.ErrForeign) {
			p.rank += afterReturned
		}
	}
	if p.keepsOrder() {
		if p.handover = p.lastHandover(); p.handover != nil {
			p.handover.Parked.Add(1)
		}
	}
	if refusal != nil {
		q.refusals.Add(1)
	}
	q.passes = append(q.passes, p)
	if !q.running {
		q.running = true
		q.wg.Go(q.run)
	}
	return true
}

// run lets requests go on in the order of their ranks, until none is left. No request is tried twice without a pause.
func (q *parked) run() {
	for waiting, refusals := q.takeAll(nil); len(waiting) > 0; waiting, refusals = q.takeAll(waiting) {
		slices.SortFunc(waiting, func(a, b *Pass) int { return cmp.Compare(a.rank, b.rank) })
		blocked := map[*shard.Handover]bool{} // a child may get ready in the middle of this round
		waiting = slices.DeleteFunc(waiting, func(p *Pass) bool {
			h := p.handover // p is not ours any more once it has gone on
			if h == nil {
				return p.unpark()
			}
			// A write that was refused during this round is not in waiting, and may be older.
			if blocked[h] = blocked[h] || h.Submitted.Load() > 0 || q.refusals.Load() != refusals || !p.unpark(); !blocked[h] {
				h.Parked.Add(-1)
			}
			return !blocked[h]
		})
		if len(waiting) > 0 || q.refusals.Load() != refusals {
			time.Sleep(parkedPoll)
		}
	}
}

// takeAll appends the new arrivals to the requests that still wait, and returns the count of refusals that goes
// with them. If there are none at all, it clears running under the same lock. A concurrent add therefore either
// is seen here or starts a new goroutine.
func (q *parked) takeAll(waiting []*Pass) (all []*Pass, refusals uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, q.passes = append(waiting, q.passes...), nil
	q.running = len(waiting) > 0
	return waiting, q.refusals.Load()
}

// unpark looks up the replica of the request's slot again and submits or refuses the request. It
// returns false if the split is still in progress. The checks of admit are not repeated, so quota
// and throttle are charged only once.
func (p *Pass) unpark() bool {
	if route := p.gate.host.Route(p.Table); route != nil && route.At(p.slot) != nil {
		p.replica = route.At(p.slot)
	}
	switch serves, soon := prospect(p.replica, p.slot); {
	case p.rejectIfLate(time.Now()):
	case serves:
		p.submit(false)
	case soon:
		return false
	default:
		p.refuse(kv.ErrForeign)
	}
	return true
}

// splitting is what parked requests want to know of a replica.
type splitting interface {
	Leading() bool
	Slots() key.Slots
	TakesOver() bool
	HandsOver(slot uint16) bool
}

// prospect says whether a replica serves a slot now, and if not, whether this server soon will.
// A request may have waited behind others for longer than its own split took.
func prospect(r splitting, slot uint16) (serves, soon bool) {
	return r.Leading() && r.Slots().Has(slot), r.TakesOver() || r.HandsOver(slot)
}

// close returns when all have been answered or have gone on.
func (q *parked) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.wg.Wait()
}
