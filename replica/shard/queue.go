package shard

import (
	"fmt"
	"sync"
	"time"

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
	kind command.Kind
	op   kv.Write // of KindWrites; belongs to the caller until done
	body []byte   // of the other kinds
	size int      // of either
	done Done
	// trace, if not nil, is written until done is called, and not after.
	trace *Trace
	since time.Time // in the queue
}

// queue holds the writes not yet proposed. It is open while this replica leads;
// a closed one refuses, so nothing can be left behind in it.
//
// A queue whose oldest write has waited for maxWait refuses too: another one would
// wait longer still, and what is done after its caller has given up is done in
// vain, and then once more.
type queue struct {
	maxOps, maxBytes int
	maxWait          time.Duration
	now              func() time.Time
	wake             chan struct{} // something to propose, or closed

	mu      sync.Mutex
	refusal error // why it is closed; nil = open
	writes  []write
	bytes   int
	wanted  int // so many writes wake the proposer; 0 = the first
}

func newQueue(maxOps, maxBytes int, maxWait time.Duration) *queue {
	return &queue{
		maxOps: maxOps, maxBytes: maxBytes, maxWait: maxWait, now: time.Now,
		wake: make(chan struct{}, 1), refusal: kv.ErrNotLeader,
	}
}

// Shared, since refusals are hot exactly when a server is in trouble.
var (
	errBusy    = fmt.Errorf("%w: too many writes are waiting", kv.ErrBusy)
	errSlow    = fmt.Errorf("%w: writes wait for too long", kv.ErrBusy)
	errClosing = fmt.Errorf("%w: it is closing", kv.ErrNotLeader)
	errRemoved = fmt.Errorf("%w: it was removed", kv.ErrNotLeader)
)

// put appends a write to the queue. If it returns an error the write was not queued, and the caller
// must answer it. An empty queue accepts a write of any size.
func (q *queue) put(w write) error {
	w.since = q.now()
	q.mu.Lock()
	switch {
	case q.refusal != nil:
		defer q.mu.Unlock()
		return q.refusal
	case len(q.writes) >= q.maxOps || q.bytes+w.size > q.maxBytes && len(q.writes) > 0:
		q.mu.Unlock()
		return errBusy
	case len(q.writes) > 0 && w.since.Sub(q.writes[0].since) >= q.maxWait:
		q.mu.Unlock()
		return errSlow
	}
	q.writes = append(q.writes, w)
	q.bytes += w.size
	enough := len(q.writes) == max(q.wanted, 1)
	q.mu.Unlock()
	if enough {
		q.signal()
	}
	return nil
}

// want makes the nth write wake the proposer and returns how many there are.
func (q *queue) want(n int) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.wanted = n
	return len(q.writes)
}

func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.writes)
}

// idle reports whether the queue is open and empty.
func (q *queue) idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.refusal == nil && len(q.writes) == 0
}

func (q *queue) signal() { notify(q.wake) }

// take moves the oldest writes, at most maxOps of them and about maxBytes, to
// dst.
//
// It takes at least one write if there is any, whatever its size. A command of another kind than
// KindWrites is always taken alone, because a log entry has only one kind.
func (q *queue) take(dst []write, maxOps, maxBytes int) []write {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, bytes := 0, 0
	for n < len(q.writes) && n < maxOps {
		size, alone := q.writes[n].size, q.writes[n].kind != command.KindWrites
		if n > 0 && (alone || bytes+size > maxBytes) {
			break
		}
		n, bytes = n+1, bytes+size
		if alone || movesClock(q.writes[n-1].op) {
			break
		}
	}
	dst = append(dst, q.writes[:n]...)
	rest := copy(q.writes, q.writes[n:])
	clear(q.writes[rest:])
	q.writes = q.writes[:rest]
	q.bytes -= bytes
	return dst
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
	q.writes, q.bytes = nil, 0
	q.mu.Unlock()
	for _, w := range left {
		w.done(kv.Outcome{}, reason)
	}
}
