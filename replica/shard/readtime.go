package shard

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// Apply judges expiry by an entry's timestamp, so an entry that was proposed before a record expired can still extend
// the record's life. If a read had reported the record as expired in the meantime, the record would reappear. The time
// of a leader's reads therefore does not pass the timestamp of such an entry until the entry is applied or lost.

// maxReadLag is how far the time of a read may be behind the server's time when the read arrives. Beyond it, the read
// waits for the entry, so that a stalled log does not keep expired records readable.
const maxReadLag = time.Second

// readLagPoll is how often waiting reads check for that entry.
const readLagPoll = 5 * time.Millisecond

// stamping is the value of unapplied.oldestMS while the first entry is getting its timestamp.
const stamping = math.MaxUint64

// unapplied tracks the proposed entries that may extend a record's life. Unlike a flight, an entry does not time out.
type unapplied struct {
	oldestMS atomic.Uint64 // timestamp of entries[0], or 0

	mu      sync.Mutex
	entries []stampedEntry // oldest first; limited by raft.max_in_mem_log
}

type stampedEntry struct{ sequence, stampMS uint64 }

// mayExtendLife reports whether the effect of w may depend on a record that has not expired yet.
func mayExtendLife(w write) bool {
	switch op := w.op.(type) {
	case *kv.Put, *kv.Remove:
		return false
	case *kv.Mutate:
		return op.If.Test != kv.NoTest
	}
	return w.kind != command.KindNoop
}

// add returns the timestamp for a new entry. A read that does not find the entry has read the clock earlier.
func (u *unapplied) add(sequence uint64, c *clock.Clock) (stampMS uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.oldestMS.CompareAndSwap(0, stamping)
	stampMS = c.UnixMS(time.Now())
	u.entries = append(u.entries, stampedEntry{sequence, stampMS})
	u.oldestMS.Store(u.entries[0].stampMS)
	return stampMS
}

// remove forgets an entry that has been applied or lost. It does nothing if the entry is not tracked.
func (u *unapplied) remove(sequence uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i := slices.IndexFunc(u.entries, func(e stampedEntry) bool { return e.sequence == sequence })
	if i < 0 {
		return
	}
	u.entries = slices.Delete(u.entries, i, i+1)
	if len(u.entries) == 0 {
		u.oldestMS.Store(0)
	} else {
		u.oldestMS.Store(u.entries[0].stampMS)
	}
}

// oldest returns the timestamp of the oldest entry, or 0 if there is none.
func (u *unapplied) oldest() uint64 {
	if ms := u.oldestMS.Load(); ms != stamping {
		return ms
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.oldestMS.Load()
}

// ReadMS returns the time by which a client's read judges expiry, in Unix milliseconds. It must be called before the
// engine is read.
func (p *Shard) ReadMS() uint64 {
	nowMS := p.NowMS() // first; see unapplied.add
	if oldest := p.proposer.unapplied.oldest(); oldest != 0 && p.leadership.get().mine {
		nowMS = min(nowMS, oldest)
	}
	return max(nowMS, p.ClockMS())
}

// readTimeLags reports whether a read that arrived at the given time must wait; see maxReadLag.
func (p *Shard) readTimeLags(arrived time.Time) bool {
	oldest := p.proposer.unapplied.oldest()
	return oldest != 0 && oldest+uint64(maxReadLag.Milliseconds()) < p.o.Clock.UnixMS(arrived)
}
