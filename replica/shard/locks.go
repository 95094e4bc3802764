package shard

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/apply"
)

// lockTable shows other goroutines the locks and monitors of a shard of model records, as of the last stored run.
// A lock is in it before its transaction hears of it, and leaves it only once its changes can be read.
type lockTable struct {
	lockCount, monitorCount atomic.Int32
	used                    atomic.Bool // apply.State.Transacts

	mu       sync.Mutex
	locks    map[string]Lock
	monitors map[uint64]Monitor
}

// Lock is a lock on a hash key.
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

// Ended is closed when the lock is gone from this replica.
func (l *Lock) Ended() <-chan struct{} { return l.end.done }

// Lost reports, once the lock has ended, whether it may live on in another shard.
func (l *Lock) Lost() bool { return l.end.lost }

// Monitor is a decided attempt, with the time for which this replica has known it in its present state.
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

// keepOnly drops what a split or a snapshot has taken away. A replica's first news are of this kind.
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

// locked reports whether a transaction has the lock on a hash key.
func (t *lockTable) locked(hashKey []byte) bool {
	if t.lockCount.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	_, locked := t.locks[string(hashKey)]
	return locked
}

// anyOf reports whether an attempt has any lock.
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

// WriteLocks returns the locks with provisional changes of a hash key, or of all if it is empty.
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

// HurryRolls tells the shard that a read waits for one of its locks.
func (p *Shard) HurryRolls() { p.proposer.hurryRolls() }

// How long a monitor is left to its coordinator. These times are monotonic, so no change of a clock shortens them.
const (
	rollPatience = 5 * time.Second
	// finishedLife is far longer than a coordinator goes on with an attempt.
	finishedLife = 2 * time.Minute
)

// Abandoned is what the coordinators of transactions have left in a shard.
type Abandoned struct {
	// Locks are the locked hash keys, by attempt.
	Locks map[apply.Attempt][][]byte
	// Committed are the monitors that may have locks left. Nobody needs the Finished ones any more.
	Committed, Finished []apply.Decided
}

// Abandoned returns the locks and monitors whose time is up, or nil.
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
		case committed && age >= rollPatience:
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
