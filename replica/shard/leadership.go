package shard

import (
	"sync/atomic"
	"time"
)

// leaderState is an immutable record of who leads in which term, as far as this replica knows. Every
// change allocates a new one, so equal pointers prove that nothing changed in between.
type leaderState struct {
	leader   uint64 // replica id, 0 = unknown
	term     uint64
	mine     bool      // this replica leads
	ledUntil time.Time // when it last stopped leading; zero if it never has
}

// leadership holds the newest state.
type leadership struct {
	self    uint64
	current atomic.Pointer[leaderState]
	changed chan struct{} // for the proposer
}

func newLeadership(self uint64) *leadership {
	l := &leadership{self: self, changed: make(chan struct{}, 1)}
	l.current.Store(&leaderState{})
	return l
}

func (l *leadership) get() *leaderState { return l.current.Load() }

// set records a state. Called in the order of raft's events.
func (l *leadership) set(leader, term uint64) (changed bool) {
	old := l.current.Load()
	if term < old.term || leader == old.leader && term == old.term {
		return false
	}
	return l.replace(old, &leaderState{leader: leader, term: term, mine: leader == l.self})
}

// resign permanently clears the leader. It installs the largest possible term, so that set ignores
// any raft event that is still on its way.
func (l *leadership) resign() {
	for !l.replace(l.current.Load(), &leaderState{term: ^uint64(0)}) {
	}
}

// replace installs next and wakes the proposer. It fails if old is no longer
// current, which happens when set and resign race.
func (l *leadership) replace(old, next *leaderState) bool {
	if next.ledUntil = old.ledUntil; old.mine {
		next.ledUntil = time.Now()
	}
	if !l.current.CompareAndSwap(old, next) {
		return false
	}
	notify(l.changed)
	return true
}

// LedUntil is when this replica last led, or was meant to after a split: the present while it
// does, and zero if it has not since it was opened.
func (p *Shard) LedUntil() time.Time {
	s := p.leadership.get()
	switch {
	case s.mine:
		return time.Now()
	case s.ledUntil.IsZero() && p.LedFromSplit():
		return p.born
	}
	return s.ledUntil
}

// notify wakes the goroutine that receives from c, without blocking. c must have a capacity of one;
// signals that arrive while one is pending are merged.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
