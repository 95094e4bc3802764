package shard

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// proposer turns queued writes into log entries and sees to their answers.
//
// An entry costs a sync and a round trip whatever it holds, so one goroutine (run) packs many
// writes into each, and keeps at most Options.window entries in flight. An entry begins with an
// envelope, the proposer's id and a sequence number, by which the state machine hands the outcomes
// to applied, on its own goroutine. run only answers what failed.
//
//	queue ─► window ─► applied: each write gets its outcome
//	            ├────► dropped by raft: kv.ErrNotLeader
//	            ├────► given up by raft: kv.ErrTimeout
//	            └────► uncertain, when leadership is lost: the next leader may still commit it. It
//	                   ends as above, or with kv.ErrTimeout after Options.uncertainTimeout
//
// Invariants:
//   - Each write is answered once. run and the state machine race for a flight; claim decides.
//   - A write is refused only if it has changed nothing and never will, for clients repeat it. In
//     any doubt the answer is kv.ErrTimeout, and the entry is not proposed again.
//   - Writes enter the log in the order of the queue; postpone is the one exception.
//   - A write aliases its request, and must not be read after its answer. A flight is reused only
//     after raft has reported it applied: until then the state machine may be reading it.
type proposer struct {
	p       *Shard
	id      uint64 // in the envelopes
	queue   *queue
	session *client.Session
	now     func() time.Time

	// Used by run only.
	window     []*flight // proposed in the present term, oldest first
	uncertain  []*flight // proposed before leadership was lost
	unreleased []*flight // answered, but raft has not let go of them yet
	free       []*flight // to be used again
	sequence   uint64
	ledTerm    uint64 // term of window
	buf        []byte
	raft       dragonboat.INodeUser // nil until first used
	looks      *time.Timer          // the next look at flights that raft may have failed
	looking    bool                 // looks will fire, within lookIn of its setting
	lookIn     time.Duration

	linger *time.Timer // ends the wait for more writes

	full  atomic.Bool // run waits for room in the window
	fired atomic.Bool // looks has fired

	// Of the last entry that was applied, for gathered: its writes and those that
	// waited meanwhile; when it was answered; how long entries take on average.
	callers   atomic.Int64
	answered  atomic.Int64 // Unix ns
	entryTime atomic.Int64 // ns

	mu      sync.Mutex
	flights []*flight // until answered, oldest first; no more than a few
}

// flight is an entry that was proposed.
type flight struct {
	sequence uint64
	proposed time.Time
	writes   []write
	answered atomic.Bool
	state    *dragonboat.RequestState
	// giveUp is when a flight in uncertain is answered without knowing.
	giveUp time.Time
}

// claim returns true for exactly one caller, who must then answer the flight's writes.
func (f *flight) claim() bool { return f.answered.CompareAndSwap(false, true) }

func (f *flight) fail(err error) {
	if !f.claim() {
		return
	}
	for _, w := range f.writes {
		w.done(kv.Outcome{}, err)
	}
}

const (
	// lookAgain is the interval at which run polls for flights that raft has dropped or timed out.
	// Applied entries and changes of leadership are noticed without polling.
	lookAgain = 200 * time.Millisecond
	// uncertainPoll is the same once leadership is lost.
	uncertainPoll = 50 * time.Millisecond
	// worthwhile is how many writes make the cost of an entry small beside their own.
	worthwhile = 64
	// longWay is the mean entry latency above which followers are assumed to be distant. Small
	// entries are then pipelined, since waiting for the previous one would cost more than batching
	// saves.
	longWay = 10 * time.Millisecond
	// maxLinger bounds the wait for writes that are likely to come.
	maxLinger = 4 * time.Millisecond
	// maxIdleFlight bounds the writes for which a flight that is used again has room.
	maxIdleFlight = 64
)

func newProposer(p *Shard, id uint64) *proposer {
	r := &proposer{
		p: p, id: id, now: time.Now,
		queue:   newQueue(p.o.queueOps, maxQueueBytes, p.o.queueWait),
		session: client.NewNoOPSession(p.shardID, randomSource{}),
	}
	r.queue.wake = p.leadership.changed // all that concerns run wakes it through this
	r.looks = time.AfterFunc(time.Hour, func() {
		r.fired.Store(true)
		r.queue.signal()
	})
	r.looks.Stop()
	r.linger = time.AfterFunc(time.Hour, r.queue.signal)
	r.linger.Stop()
	return r
}

// run is the proposing goroutine. It ends when the shard closes, after
// everything proposed has been answered.
//
// It waits on one channel only: a select of five cost a third of its time.
func (r *proposer) run() {
	defer r.looks.Stop()
	defer r.linger.Stop()
	for {
		r.enterTerm()
		r.reap()
		r.propose()
		r.lookLater()
		switch {
		case isClosed(r.p.closing):
			r.queue.close(errClosing)
			r.drain()
			return
		case isClosed(r.p.machine.done): // removed, or the host closes
			r.queue.close(errRemoved)
			r.drain()
			<-r.p.closing
			return
		}
		<-r.queue.wake
	}
}

// lookLater arms the polling timer if any flights are outstanding.
func (r *proposer) lookLater() {
	if r.fired.Swap(false) {
		r.looking = false
	}
	wait := lookAgain
	switch {
	case len(r.uncertain) > 0:
		wait = uncertainPoll
	case len(r.window) == 0:
		return
	}
	if !r.looking || wait < r.lookIn {
		r.looking, r.lookIn = true, wait
		r.looks.Reset(wait)
	}
}

// enterTerm follows a change of leadership: it opens or closes the queue, and
// what was proposed under the former term no longer counts for the window.
func (r *proposer) enterTerm() {
	l := r.p.leadership.get()
	if l.mine && l.term == r.ledTerm {
		return
	}
	r.reap() // raft drops first and tells about leaders then
	giveUp := r.now().Add(r.p.o.uncertainTimeout)
	for _, f := range r.window {
		f.giveUp = giveUp
	}
	r.uncertain = append(r.uncertain, r.window...)
	r.window = nil
	if !l.mine {
		r.ledTerm = 0
		r.queue.close(kv.ErrNotLeader)
		return
	}
	if r.ledTerm != 0 {
		// Others led in between. A client that was refused elsewhere may have
		// repeated what is queued, and written something else since.
		r.queue.close(kv.ErrNotLeader)
	}
	r.ledTerm = l.term
	r.queue.open()
}

// propose sends entries until the queue is empty or the window full.
func (r *proposer) propose() {
	for r.ledTerm != 0 && r.room() && r.paced() && r.gathered() {
		f := r.flight()
		f.writes = r.queue.take(f.writes, r.p.o.entryOps, entryBytes)
		if len(f.writes) == 0 {
			r.free = append(r.free, f)
			return
		}
		r.send(f)
	}
}

// paced reports whether the engine's back pressure allows the next entry. If not, it arranges for run to be woken.
func (r *proposer) paced() bool {
	pause := r.p.stall.pause(r.now)
	if pause > 0 {
		r.queue.want(math.MaxInt)
		r.linger.Reset(pause)
	}
	return pause == 0
}

// gathered reports whether the next entry should be proposed now. If not, it arranges for run to be
// woken.
//
// With worthwhile writes queued, or a latency above longWay, the entry goes at once. Otherwise it
// waits until no other entry is in flight, and then for the callers that were just answered, as
// most will write again immediately. That second wait ends after twice the mean entry latency or
// maxLinger, whichever is less, and is skipped for a single caller.
func (r *proposer) gathered() bool {
	if r.queue.want(worthwhile) >= worthwhile {
		return true
	}
	if time.Duration(r.entryTime.Load()) > longWay {
		r.queue.want(1)
		return true
	}
	if !r.fewerThan(1) {
		return false
	}
	callers := min(int(r.callers.Load()), worthwhile)
	wait := min(2*time.Duration(r.entryTime.Load()), maxLinger)
	left := wait - r.now().Sub(time.Unix(0, r.answered.Load()))
	if callers > 1 && left > 0 && r.queue.want(callers) < callers {
		r.linger.Reset(left)
		return false
	}
	r.queue.want(1)
	return true
}

// note updates the estimates that gathered uses. It must run before f's writes are answered, or
// callers that return at once would be counted twice.
func (r *proposer) note(f *flight) {
	now, mean := r.now(), r.entryTime.Load()
	r.callers.Store(int64(len(f.writes) + r.queue.size()))
	r.answered.Store(now.UnixNano())
	r.entryTime.Store(mean + (int64(now.Sub(f.proposed))-mean)/8)
}

// room reports whether one more entry may be in flight. If not, run is woken once it
// may.
func (r *proposer) room() bool {
	if len(r.window) >= r.p.o.window {
		r.queue.want(math.MaxInt) // nobody need wake run until there is room
	}
	return r.fewerThan(r.p.o.window)
}

// fewerThan reports whether fewer than n entries are in flight. If not, run is woken
// once entries have been answered.
func (r *proposer) fewerThan(n int) bool {
	if len(r.window) < n {
		return true
	}
	r.full.Store(true)
	r.reap() // what was answered before applied could see that it is waited for
	if len(r.window) < n {
		r.full.Store(false)
		return true
	}
	return false
}

// flight returns an empty flight, a reused one if possible.
func (r *proposer) flight() *flight {
	n := len(r.free)
	if n == 0 {
		return new(flight)
	}
	f := r.free[n-1]
	r.free = r.free[:n-1]
	return f
}

// recycle takes a flight back that was applied: the state machine is through with it.
func (r *proposer) recycle(f *flight) {
	if len(r.free) >= r.p.o.window || cap(f.writes) > maxIdleFlight {
		return
	}
	clear(f.writes)
	*f = flight{writes: f.writes[:0]}
	r.free = append(r.free, f)
}

// send proposes the writes of f as one entry, or refuses them all.
func (r *proposer) send(f *flight) {
	r.sequence++
	f.sequence = r.sequence
	now := r.now()
	f.proposed = now
	traceProposed(f.writes, now)
	cmd := r.encode(f, now)
	if err := checkEntry(cmd); err != nil { // nobody could apply it
		r.refuse(f, fmt.Errorf("%w: it makes no log entry: %v", kv.ErrInvalid, err))
		return
	}
	r.mu.Lock()
	r.flights = append(r.flights, f) // before it can be applied
	r.mu.Unlock()
	state, err := r.submit(cmd)
	if err != nil {
		r.forget(f)
		r.refuse(f, proposeError(err))
		return
	}
	f.state = state
	r.p.stall.proposed(len(cmd), now)
	r.window = append(r.window, f)
	r.p.metrics.entries.Inc()
	r.p.metrics.entryOps.Observe(float64(len(f.writes)))
}

// submit hands an entry to raft, without a search for the group each time.
func (r *proposer) submit(cmd []byte) (*dragonboat.RequestState, error) {
	if r.raft == nil {
		user, err := r.p.nodeHost.GetNodeUser(r.p.shardID)
		if err != nil {
			return nil, err
		}
		r.raft = user
	}
	return r.raft.Propose(r.session, cmd, r.p.o.proposalTimeout)
}

// encode builds the log entry in a buffer that dragonboat copies.
func (r *proposer) encode(f *flight, now time.Time) []byte {
	b := envelope{r.id, f.sequence}.append(r.buf[:0])
	kind := f.writes[0].kind
	b = command.AppendHeader(b, command.Header{Kind: kind, StampMS: r.p.o.Clock.UnixMS(now), DefaultTTL: r.p.defaultTTL.Load(), Follow: r.p.follow.Load()})
	if kind != command.KindWrites {
		return append(b, f.writes[0].body...)
	}
	for i := range f.writes {
		b = command.AppendWrite(b, f.writes[i].op)
	}
	if cap(b) <= 2*entryBytes {
		r.buf = b
	}
	return b
}

// refuse answers writes that never reached the log.
func (r *proposer) refuse(f *flight, err error) {
	r.p.metrics.refuse(err, len(f.writes))
	f.fail(err)
}

// proposeError translates an error of Propose: the entry was not taken.
func proposeError(err error) error {
	switch {
	case errors.Is(err, dragonboat.ErrSystemBusy):
		return errBusy
	case errors.Is(err, dragonboat.ErrPayloadTooBig):
		return fmt.Errorf("%w for a log entry", kv.ErrTooLarge)
	case errors.Is(err, dragonboat.ErrShardNotReady), errors.Is(err, dragonboat.ErrShardNotFound),
		errors.Is(err, dragonboat.ErrShardClosed), errors.Is(err, dragonboat.ErrClosed):
		return kv.ErrNotLeader
	}
	return fmt.Errorf("propose: %w", err)
}

// applied answers the writes of an entry. Called by the state machine.
func (r *proposer) applied(sequence uint64, outcomes []kv.Outcome, run runTimes) {
	f := r.take(sequence)
	if f == nil || !f.claim() {
		return // given up meanwhile
	}
	r.note(f)
	for i, w := range f.writes {
		w.trace.ran(run)
		switch {
		case outcomes[i].Foreign:
			w.done(kv.Outcome{}, kv.ErrForeign)
		case outcomes[i].Postponed:
			r.postpone(w)
		default:
			w.done(outcomes[i], nil)
		}
	}
}

// postpone requeues a write that was skipped because its entry exceeded the memory budget. Later
// writes may overtake it. The first write of an entry is never skipped, which guarantees progress.
func (r *proposer) postpone(w write) {
	if err := r.queue.put(w); err != nil {
		w.done(kv.Outcome{}, err)
	}
}

// ended wakes run if it is waiting for room in the window. The state machine calls it once per run
// of entries, so that the waiting writes go into one entry instead of several.
func (r *proposer) ended() {
	if r.full.Load() && r.full.CompareAndSwap(true, false) {
		r.queue.signal()
	}
}

// take ends the wait for the outcome of an entry. It returns nil if nobody waits.
func (r *proposer) take(sequence uint64) *flight {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, f := range r.flights {
		if f.sequence == sequence {
			r.flights = slices.Delete(r.flights, i, i+1)
			return f
		}
	}
	return nil
}

func (r *proposer) forget(f *flight) { r.take(f.sequence) }

// reap removes finished flights from the front of the window, without blocking. One that is
// answered but has no result from raft yet moves to unreleased, which frees its place early.
func (r *proposer) reap() {
	r.release()
	for len(r.window) > 0 {
		f := r.window[0]
		select {
		case res := <-f.state.AppliedC():
			r.settle(f, res)
		default:
			if !f.answered.Load() {
				r.reapUncertain()
				return
			}
			r.unreleased = append(r.unreleased, f)
		}
		r.window = r.window[1:]
	}
	r.reapUncertain()
}

// release frees the unreleased flights for which raft has delivered a result by now.
func (r *proposer) release() {
	kept := r.unreleased[:0]
	for _, f := range r.unreleased {
		select {
		case res := <-f.state.AppliedC():
			f.state.Release()
			if res.Completed() {
				r.recycle(f)
			} // else raft gave up while the state machine was at it
		default:
			kept = append(kept, f)
		}
	}
	clear(r.unreleased[len(kept):])
	r.unreleased = kept
}

// reapUncertain settles the flights of earlier terms that have a result, and fails those past their
// deadline with kv.ErrTimeout.
func (r *proposer) reapUncertain() {
	kept := r.uncertain[:0]
	for _, f := range r.uncertain {
		select {
		case res := <-f.state.AppliedC():
			r.settle(f, res)
			continue
		default:
		}
		if r.now().After(f.giveUp) {
			r.giveUp(f)
			continue
		}
		kept = append(kept, f)
	}
	clear(r.uncertain[len(kept):])
	r.uncertain = kept
}

// settle ends a flight with raft's result. Only a dropped entry is certain not to commit and may be
// refused; any other failure leaves the outcome unknown.
func (r *proposer) settle(f *flight, res dragonboat.RequestResult) {
	f.state.Release()
	if res.Completed() && f.answered.Load() {
		r.recycle(f)
		return
	}
	if res.Dropped() {
		r.forget(f)
		r.refuse(f, kv.ErrNotLeader) // it never reached the log
		return
	}
	r.giveUp(f)
}

// giveUp answers a flight whose fate is unknown, unless it has been answered.
func (r *proposer) giveUp(f *flight) {
	r.forget(f)
	if f.answered.Load() {
		return
	}
	r.p.metrics.unknown.Add(float64(len(f.writes)))
	f.fail(kv.ErrTimeout)
}

// drain waits for what was proposed until raft has stopped, which ends every
// flight.
func (r *proposer) drain() {
	for _, f := range append(r.uncertain, r.window...) {
		select {
		case res := <-f.state.AppliedC():
			r.settle(f, res)
		case <-r.p.machine.done:
			r.giveUp(f)
		}
	}
	r.uncertain, r.window = nil, nil
}
