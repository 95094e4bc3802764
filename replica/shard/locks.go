package shard

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/apply"
)

// lockTable exposes the transaction locks and monitors of a shard of model records to other goroutines, as of
// the last stored batch of entries. A lock is added before its transaction is notified, and is removed only
// after its changes have become readable.
type lockTable struct {
	lockCount, monitorCount atomic.Int32
	used                    atomic.Bool // mirrors apply.State.Transacts

	mu       sync.Mutex
	locks    map[string]Lock
	monitors map[uint64]Monitor
}

// Lock is a transaction's lock on a hash key.
type Lock struct {
	apply.Held
	HashKey string
	since   time.Time
	end     *lockEnd
}

type lockEnd struct {
	done chan struct{}
	lost bool
}

// Ended returns a channel that is closed when the lock is removed from this replica.
func (l *Lock) Ended() <-chan struct{} { return l.end.done }

// Lost reports whether the lock was removed by a split or a snapshot, and so may still exist in another
// shard. It is valid only after Ended is closed.
func (l *Lock) Lost() bool { return l.end.lost }

// Monitor records the outcome of a transaction attempt, and the time at which this replica first saw the monitor
// in its current state.
type Monitor struct {
	apply.Decided
	since time.Time
}

func (t *lockTable) publish(news *apply.TransactionNews) {
	if news == nil {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if news.All {
		t.keepOnly(news)
	}
	for hashKey, held := range news.Locks {
		l, known := t.locks[hashKey]
		if known && l.ID != held.ID {
			close(l.end.done)
			delete(t.locks, hashKey)
		}
		if held.ID == 0 {
			continue
		}
		if l.ID != held.ID {
			l = Lock{HashKey: hashKey, since: now, end: &lockEnd{done: make(chan struct{})}}
		}
		l.Held = held
		t.locks[hashKey] = l
	}
	for id, d := range news.Monitors {
		if d.ID == 0 {
			delete(t.monitors, id)
		} else if t.monitors[id].State != d.State {
			t.monitors[id] = Monitor{d, now}
		}
	}
	t.lockCount.Store(int32(len(t.locks)))
	t.monitorCount.Store(int32(len(t.monitors)))
}

// keepOnly drops the locks and monitors that are missing from a full update, as after a split or a snapshot.
// A replica's first update is also a full update.
func (t *lockTable) keepOnly(news *apply.TransactionNews) {
	if t.locks == nil {
		t.locks, t.monitors = map[string]Lock{}, map[uint64]Monitor{}
	}
	for hashKey, l := range t.locks {
		if news.Locks[hashKey].ID != l.ID {
			l.end.lost = true
			close(l.end.done)
			delete(t.locks, hashKey)
		}
	}
	maps.DeleteFunc(t.monitors, func(id uint64, _ Monitor) bool { return news.Monitors[id].ID == 0 })
}

// locked reports whether a transaction holds the lock on a hash key.
func (t *lockTable) locked(hashKey []byte) bool {
	if t.lockCount.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	_, locked := t.locks[string(hashKey)]
	return locked
}

// anyOf reports whether the transaction attempt with the given id holds any lock.
func (t *lockTable) anyOf(id uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.locks {
		if l.ID == id {
			return true
		}
	}
	return false
}

// HasLocks reports whether any hash key is locked. It costs one atomic load.
func (p *Shard) HasLocks() bool { return p.machine.locks.lockCount.Load() > 0 }

// WriteLocks returns the locks that have provisional writes, either on the given hash key or, if hashKey is
// empty, on all hash keys.
func (p *Shard) WriteLocks(hashKey []byte) (locks []Lock) {
	t := &p.machine.locks
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(hashKey) > 0 {
		if l := t.locks[string(hashKey)]; l.Writes {
			locks = append(locks, l)
		}
		return locks
	}
	for _, l := range t.locks {
		if l.Writes {
			locks = append(locks, l)
		}
	}
	return locks
}

// HurryRolls notifies the shard that a read is waiting for a transaction lock. The shard then immediately
// proposes any queued writes that release locks by rolling them forward or back.
func (p *Shard) HurryRolls() { p.proposer.hurryRolls() }

// These timeouts define how long a shard waits for a transaction's coordinator to clean up a monitor (the row
// that records the transaction's outcome). After that, the monitor counts as abandoned. The timeouts use the
// monotonic clock, so a clock change cannot shorten them.
const (
	rollTimeout = 5 * time.Second
	// finishedLife is much longer than a coordinator keeps working on an attempt.
	finishedLife = 2 * time.Minute
)

// Abandoned lists the locks and monitors that transaction coordinators have left behind in a shard.
type Abandoned struct {
	// Locks lists the locked hash keys of each attempt.
	Locks map[apply.Attempt][][]byte
	// Committed lists the monitors whose transactions may still hold locks. Finished lists the monitors that
	// are no longer needed.
	Committed, Finished []apply.Decided
}

// Abandoned returns the locks and monitors that have timed out, or nil if there are none.
func (p *Shard) Abandoned() *Abandoned {
	t := &p.machine.locks
	if t.lockCount.Load()+t.monitorCount.Load() == 0 {
		return nil
	}
	a, now, nowSec := Abandoned{Locks: map[apply.Attempt][][]byte{}}, time.Now(), p.NowSec()
	t.mu.Lock()
	defer t.mu.Unlock()
	for hashKey, l := range t.locks {
		if now.Sub(l.since) >= time.Duration(l.HoldSec)*time.Second {
			a.Locks[l.Attempt] = append(a.Locks[l.Attempt], []byte(hashKey))
		}
	}
	for _, m := range t.monitors {
		switch age, committed := now.Sub(m.since), m.State == txn.StateCommitted; {
		case committed && age >= rollTimeout:
			a.Committed = append(a.Committed, m.Decided)
		case !committed && age >= finishedLife && txn.Overdue(m.Deadline, nowSec):
			a.Finished = append(a.Finished, m.Decided)
		}
	}
	if len(a.Locks)+len(a.Committed)+len(a.Finished) == 0 {
		return nil
	}
	return &a
}
