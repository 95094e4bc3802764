package shard

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/env"
)

// lease is the right to serve reads without asking anybody. See the package
// comment for why it is sound.
//
// The reader calls start, runs a ReadIndex round, and calls grant if it succeeded. The lease counts
// from the start of the round, because the followers may have answered at any time after that.
type lease struct {
	length time.Duration
	now    func() time.Time
	env    env.Env // converts readings of now to the clock that raft ticks by

	// begin is when the ReadIndex behind the valid lease was begun, nil = none.
	// Readers look at nothing else.
	begin atomic.Pointer[time.Time]

	mu sync.Mutex
	// epoch counts revocations: evidence gathered before one proves nothing
	// after it.
	epoch uint64
	// barred is the term in which leadership was, or may be, transferred.
	barred uint64
	closed bool
}

// wallSlack is how far the wall clock may run ahead of the monotonic clock
// during a lease before the machine is taken to have slept.
const wallSlack = 50 * time.Millisecond

func newLease(length time.Duration) *lease {
	return &lease{length: max(length, 0), now: time.Now}
}

// age returns how much of the lease is used up at now, or false if there is none. It
// does not allocate or lock.
func (l *lease) age(now time.Time) (time.Duration, bool) {
	begin := l.begin.Load()
	if begin == nil {
		return 0, false
	}
	now = l.env.Running(now)
	mono := now.Sub(*begin)
	wall := time.Duration(now.UnixNano() - begin.UnixNano())
	return mono, mono < l.length && wall < l.length+wallSlack
}

// start returns what grant needs to judge evidence gathered from now on.
func (l *lease) start() (begin time.Time, epoch uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.env.Running(l.now()), l.epoch
}

// grant starts a lease on the evidence of a ReadIndex begun at begin in term.
//
// It returns false if the lease has been revoked since start returned epoch, or is barred or
// closed. The reads that waited for that ReadIndex may be served either way.
func (l *lease) grant(begin time.Time, epoch, term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || epoch != l.epoch || term <= l.barred {
		return false
	}
	l.begin.Store(&begin)
	return true
}

// revoke ends the lease and devalues evidence being gathered.
func (l *lease) revoke() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.revokeLocked()
}

func (l *lease) revokeLocked() {
	l.epoch++
	l.begin.Store(nil)
}

// bar revokes the lease and refuses new ones up to term. It must precede a transfer of leadership,
// whose target is elected without waiting for leases to end.
func (l *lease) bar(term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.barred = max(l.barred, term)
	l.revokeLocked()
}

// close revokes for good.
func (l *lease) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.revokeLocked()
}
