package shard

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// Done takes the answer of a write: its outcome, or an error that has a class
// (kv.Class). It is called exactly once, on a goroutine that other writes wait for: it
// must not block.
type Done func(out kv.Outcome, err error)

// write is an operation on its way into the log; or, if it is of another kind than
// KindWrites, what makes an entry of its own.
type write struct {
	kind  command.Kind
	op    kv.Write  // of KindWrites; belongs to the caller until done
	terms *kv.Terms // likewise; may be nil
	body  []byte    // of the other kinds
	size  int       // of either
	done  Done
	// trace, if not nil, is written until done is called, and not after.
	trace *Trace
	// ticket has the terms on which it waits for the log.
	ticket overload.Ticket
	// rank is its place among the writes that have left the queue, or 0; see waiting.
	rank uint64
}

// queue holds the writes not yet proposed. It is open while this replica leads;
// a closed one refuses, so nothing can be left behind in it.
//
// It admits writes by the rules of package overload, and drops those whose callers have left. When
// nothing has left it for maxStall, it refuses patient callers too, since slowing them cannot help.
//
// A postponed write has been admitted before, so only a closed queue refuses it. The queue can thus exceed maxOps, but
// only by the writes that were in flight or waiting, and both are bounded.
type queue struct {
	maxOps   int
	maxStall time.Duration
	now      func() time.Time
	wake     chan struct{} // something to propose, or closed
	// ahead is for how long the oldest entry had been in flight when writes were last taken, in ns. The next
	// entry will take as long, so a write needs that much time left when it leaves the queue.
	ahead atomic.Int64
	// rolls is the number of those among the writes. It changes under mu.
	rolls atomic.Int32
	// followed likewise counts the writes with overload.Ticket.Followed.
	followed atomic.Int32

	mu      sync.Mutex
	refusal error // why it is closed; nil = open
	writes  overload.Queue[write]
	wanted  int  // so many writes wake the proposer; 0 = the first
	inBatch bool // the latest write was a followed one
}

func newQueue(maxOps int, maxStall time.Duration) *queue {
	return &queue{maxOps: maxOps, maxStall: maxStall, now: time.Now, wake: make(chan struct{}, 1), refusal: kv.ErrNotLeader}
}

// Shared, since refusals are hot exactly when a server is in trouble.
var (
	errBusy    = overload.ErrOverloaded
	errSlow    = fmt.Errorf("%w; its log or its storage engine has stalled", overload.ErrOverloaded)
	errClosing = fmt.Errorf("%w: the replica is closing", kv.ErrNotLeader)
	errRemoved = fmt.Errorf("%w: the replica was removed", kv.ErrNotLeader)
)

// writeCost is the work of a write beside its bytes, as a number of bytes that take as long.
const writeCost = 512

// put appends a write to the queue. If it returns an error the write was not queued, and the caller
// must answer it.
func (q *queue) put(w write) error { return q.putAndWake(&w, q.signal) }

// putAndWake is put with the caller's way of waking the proposer.
func (q *queue) putAndWake(w *write, wake func()) error {
	due, err := q.push(w, q.now())
	if due {
		wake()
	}
	return err
}

// push is the part of put that needs the lock. It reports whether the proposer is to be woken.
func (q *queue) push(w *write, now time.Time) (wake bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	err = q.refusal
	endsBatch := q.inBatch && !w.ticket.Followed
	isNew := w.rank == 0
	switch {
	case err != nil:
	case isNew && (q.writes.Len() >= q.maxOps || !q.writes.Admits(q.terms(w), now)):
		err = errBusy
	case isNew && q.writes.Stalled(now) >= q.maxStall && !w.ticket.Vital:
		err = errSlow
	default:
		q.writes.Push(*w, w.size+writeCost, now)
		if isRoll(*w) {
			q.rolls.Add(1)
		}
		q.inBatch = w.ticket.Followed
		if w.ticket.Followed {
			q.followed.Add(1)
		}
	}
	enough := err == nil && q.writes.Len() == max(q.wanted, 1)
	return enough || endsBatch, err
}

// terms returns the ticket of a write, with the deadline by which it has to be proposed.
func (q *queue) terms(w *write) overload.Ticket {
	t := w.ticket
	if !t.Deadline.IsZero() {
		t.Deadline = t.Deadline.Add(-time.Duration(q.ahead.Load()))
	}
	return t
}

// want makes the nth write wake the proposer and returns how many there are.
func (q *queue) want(n int) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wanted = n
	return q.writes.Len()
}

func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.writes.Len()
}

// cost returns the bytes of the queued writes, with writeCost for each.
func (q *queue) cost() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.writes.Cost()
}

// idle reports whether the queue is open and empty.
func (q *queue) idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.refusal == nil && q.writes.Len() == 0
}

func (q *queue) signal() { notify(q.wake) }

// take moves the oldest writes, at most maxOps of them and about maxBytes, to dst. Those that it passes
// whose callers have left are returned as late, and must be answered.
//
// It takes at least one write if there is any in time, whatever its size. A command of another kind than
// KindWrites is always taken alone, because a log entry has only one kind.
func (q *queue) take(dst []write, maxOps, maxBytes int) (taken, late []write) {
	now := q.now()
	q.mu.Lock()
	defer q.mu.Unlock()
	for n, bytes := 0, 0; q.writes.Len() > 0 && n < maxOps; {
		w, since := q.writes.Peek()
		if q.terms(w).Late(since, now) {
			late = append(late, q.popLocked(now))
			continue
		}
		alone := w.kind != command.KindWrites
		if n > 0 && (alone || bytes+w.size > maxBytes) {
			break
		}
		n, bytes = n+1, bytes+w.size
		last := alone || movesClock(w.op)
		if dst = append(dst, q.popLocked(now)); last {
			break
		}
	}
	return dst, late
}

func (q *queue) popLocked(now time.Time) write {
	w := q.writes.Pop(now)
	if isRoll(w) {
		q.rolls.Add(-1)
	}
	if w.ticket.Followed {
		q.followed.Add(-1)
	}
	return w
}

// window returns the one that the oldest write is to keep to, or nil.
func (q *queue) window() *overload.Window {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.writes.Len() == 0 {
		return nil
	}
	w, _ := q.writes.Peek()
	return w.ticket.Window
}

// movesClock reports whether a write ends its entry. What another cluster sends may move the shard's
// clock without a trace in the feed, which would then give the writes behind it too early a time.
func movesClock(w kv.Write) bool {
	d, ok := w.(*kv.Duplicate)
	return ok && d.Sender != kv.SenderPegasus
}

// open lets writes in.
func (q *queue) open() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.refusal == kv.ErrNotLeader {
		q.refusal = nil
	}
}

// close refuses from now on and answers what is in the queue. A queue closed
// for another reason than kv.ErrNotLeader stays closed.
//
// The queued writes never reached raft, so clients can safely repeat them. Their callbacks run
// without the lock held.
func (q *queue) close(reason error) {
	q.mu.Lock()
	if q.refusal == nil || q.refusal == kv.ErrNotLeader {
		q.refusal = reason
	}
	left := q.writes
	q.writes = overload.Queue[write]{}
	q.rolls.Store(0)
	q.followed.Store(0)
	q.mu.Unlock()
	for left.Len() > 0 {
		left.Pop(time.Time{}).done(kv.Outcome{}, reason)
	}
}
