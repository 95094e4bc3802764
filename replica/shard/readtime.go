package shard

import (
	"context"
	"fmt"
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
// the record's life. If a read had reported the record as expired in the meantime, the record would reappear. A
// leader therefore does not report a record as expired while such an entry is pending, that is, neither applied nor
// lost.

// maxReadLag is how long the time of reads stays at the timestamp of a pending entry. After that, a read that meets a
// record which has expired since then waits for the entry, so that a stalled log does not keep the record readable.
const maxReadLag = time.Second

var errLogStalled = fmt.Errorf("%w: an earlier write has not been committed yet", kv.ErrTimeout)

// stamping is the value of unapplied.oldestMS while the first entry is getting its timestamp.
const stamping = math.MaxUint64

// unapplied tracks the proposed entries that may extend a record's life. Unlike a flight, an entry does not time out.
type unapplied struct {
	oldestMS atomic.Uint64 // timestamp of entries[0], or 0

	mu      sync.Mutex
	entries []stampedEntry // oldest first; limited by raft.max_in_mem_log
	removed chan struct{}  // closed at the next removal; nil unless a read waits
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
	if u.removed != nil {
		close(u.removed)
		u.removed = nil
	}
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

// nextRemoval returns a channel that is closed when an entry is removed, or nil if no entry is older than beforeMS.
func (u *unapplied) nextRemoval(beforeMS uint64) <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.entries) == 0 || u.entries[0].stampMS >= beforeMS {
		return nil
	}
	if u.removed == nil {
		u.removed = make(chan struct{})
	}
	return u.removed
}

// ReadMS returns the time by which a client's read judges expiry, in Unix milliseconds. It must be called before the
// engine is read. pendingMS is 0 unless an entry has been pending for longer than maxReadLag. A read that meets a
// record which expired between pendingMS and nowMS must then call AwaitPending, and start again.
func (p *Shard) ReadMS() (nowMS, pendingMS uint64) {
	nowMS = p.NowMS() // first; see unapplied.add
	oldest, clockMS := p.proposer.unapplied.oldest(), p.ClockMS()
	switch {
	case oldest == 0 || !p.leadership.get().mine:
	case oldest+uint64(maxReadLag.Milliseconds()) < nowMS:
		pendingMS = max(oldest, clockMS)
	default:
		nowMS = min(nowMS, oldest)
	}
	return max(nowMS, clockMS), pendingMS
}

// AwaitPending waits for the entries that have been pending for longer than maxReadLag. If ctx ends first, or has
// ended already, the error is a kv.ErrTimeout.
func (p *Shard) AwaitPending(ctx context.Context) error {
	beforeMS := p.NowMS() - uint64(maxReadLag.Milliseconds())
	for ctx.Err() == nil {
		removed := p.proposer.unapplied.nextRemoval(beforeMS)
		if removed == nil {
			return nil
		}
		select {
		case <-removed:
		case <-ctx.Done():
		case <-p.closing:
			return errClosing
		}
	}
	return errLogStalled
}
