package gate

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// A split leaves some slots without a leader for a moment: the parent has given them up,
// and the child, which is going to be led from the same server, is not at work yet. Their
// requests wait here and go on to the child, so that clients notice only a pause. They wait
// for shard.HandoverTime until the child opens, and as long until it leads; then the client
// gets the refusal after all.

const (
	// maxParked bounds the requests that wait; their bytes are bounded by the fronts.
	maxParked = 1 << 16
	// parkedPoll is how often they look for the child. Splits are rare and short.
	parkedPoll = time.Millisecond
)

// parked are the requests that wait for the children of splits.
type parked struct {
	// busy says that a goroutine is seeing to them. Written under mu.
	busy atomic.Bool
	// refusals counts the requests that were parked because a shard had refused them.
	refusals atomic.Uint64
	wg       sync.WaitGroup

	mu     sync.Mutex
	passes []*Pass
	closed bool
}

// park holds a request back if err is due to a split in progress: either the parent has just given
// the slot away, or the child has no leader yet. Both errors guarantee that the request had no
// effect, so it can be submitted again. If park returns true, the queue owns the Pass.
func (p *Pass) park(err error) bool {
	moved := errors.Is(err, kv.ErrForeign) && p.replica.HandsOver(p.slot)
	early := errors.Is(err, kv.ErrNotLeader) && p.replica.TakesOver()
	if !moved && !early {
		return false
	}
	p.gate.parked.refusals.Add(1)
	return p.gate.parked.add(p)
}

// parkBehindOthers parks a write that would overtake those which have waited for its shard.
func (p *Pass) parkBehindOthers() bool {
	return p.gate.parked.busy.Load() && p.replica.TakesOver() && p.gate.parked.add(p)
}

// add parks p and starts the polling goroutine if none runs. It returns false if the queue is full
// or closed.
func (q *parked) add(p *Pass) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.passes) >= maxParked {
		return false
	}
	q.passes = append(q.passes, p)
	if !q.busy.Swap(true) {
		q.wg.Go(q.run)
	}
	return true
}

// run lets requests go on in the order of their arrival, until none is left.
//
// Once a request has to keep waiting, or is refused and comes back, all later ones for the same table
// wait too, so that parked writes are not reordered. No request is tried twice without a pause.
func (q *parked) run() {
	for waiting := q.takeAll(nil); len(waiting) > 0; waiting = q.takeAll(waiting) {
		if slices.ContainsFunc(waiting, func(p *Pass) bool { return p.unparked }) {
			time.Sleep(parkedPoll)
		}
		slices.SortStableFunc(waiting, func(a, b *Pass) int { return a.begin.Compare(b.begin) })
		blocked := map[int32]bool{} // tables; a child may get ready in the middle of this round
		waiting = slices.DeleteFunc(waiting, func(p *Pass) bool {
			table := p.Table // p is not ours any more once it has gone on
			if blocked[table] {
				return false
			}
			refusals := q.refusals.Load()
			gone := p.unpark()
			blocked[table] = !gone || q.refusals.Load() != refusals
			return gone
		})
	}
}

// takeAll appends the new arrivals to the requests that still wait. If there are none at all, it
// clears busy under the same lock. A concurrent add therefore either is seen here or starts a new
// goroutine.
func (q *parked) takeAll(waiting []*Pass) []*Pass {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, q.passes = append(waiting, q.passes...), nil
	q.busy.Store(len(waiting) > 0)
	return waiting
}

// unpark looks up the replica of the request's slot again and submits or refuses the request. It
// returns false if the split is still in progress. The checks of admit are not repeated, so quota
// and throttle are charged only once.
func (p *Pass) unpark() bool {
	p.unparked = true
	if route := p.gate.host.Route(p.Table); route != nil && route.At(p.slot) != nil {
		p.replica = route.At(p.slot)
	}
	switch serves, soon := prospect(p.replica, p.slot); {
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
