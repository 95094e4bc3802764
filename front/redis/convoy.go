package redis

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// Transactions on a busy key, such as a counter that each of them increments, would take its lock one after the
// other, for about three writes each. So one that names a key of a transaction under way at this server waits here,
// and all that have waited go on as a single transaction: a convoy. If that is rejected, each runs by itself.
//
// Only the transactions of one user without guards travel together, and those that only read not with others.
type convoys struct {
	mu    sync.Mutex
	byKey map[convoyKey]*convoy // those that are under way
}

type convoyKey struct{ class, key string }

// convoy is a transaction under way, with those that wait for it. A connection has at most one of either.
type convoy struct {
	class   string
	parts   []kv.Part
	places  map[string]int // of the hash keys in parts
	bytes   int
	members []*passenger
	waiting []*passenger // guarded by convoys.mu
}

// passenger is the transaction of one connection.
type passenger struct {
	parts    []kv.Part
	deadline time.Time // for its turn
	// wake gets the convoy that the passenger is to run, or nil once another has run it.
	wake chan *convoy

	results []kv.PartResult
	err     error
	alone   bool // it has neither, and has to run by itself
}

// transact runs parts that have no guards. The error is as that of session.transact.
func (cs *convoys) transact(s *session, parts []kv.Part) ([]kv.PartResult, error) {
	if !s.hasRightsFor(parts) {
		return s.transact(&kv.Transaction{Parts: parts}) // which is refused, and audited, at a leader
	}
	p := &passenger{parts: parts, wake: make(chan *convoy, 1), deadline: s.front.jobDeadline()}
	class := fmt.Sprintf("%s %q %t", s.database, s.guard.Name(s.who), (&kv.Transaction{Parts: parts}).Writes())
	c := cs.join(class, p)
	if c == nil {
		c = <-p.wake
	}
	if c != nil {
		results, err := s.transact(&kv.Transaction{Parts: c.parts})
		cs.handOver(c)
		c.distribute(results, err)
	}
	if p.alone {
		return s.transact(&kv.Transaction{Parts: parts})
	}
	return p.results, p.err
}

// hasRightsFor reports whether the connection may run parts. A convoy runs with the credentials of its first member,
// and those of one user may differ in their rights.
func (s *session) hasRightsFor(parts []kv.Part) bool {
	t, err := s.selectedTable()
	return err == nil && !slices.ContainsFunc(parts, func(p kv.Part) bool {
		allowed, err := s.guard.Parts(s.who, gate.RightsForPart(&p), t.Name)
		return err != nil || !allowed.Has(p.HashKey)
	})
}

// join returns a new convoy with p, or nil if p has to wait.
func (cs *convoys) join(class string, p *passenger) *convoy {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for i := range p.parts {
		if c := cs.byKey[convoyKey{class, string(p.parts[i].HashKey)}]; c != nil {
			c.waiting = append(c.waiting, p)
			return nil
		}
	}
	return cs.startLocked(class, []*passenger{p})
}

// startLocked makes a convoy of the first passengers, as many as fit. The others wait behind it.
func (cs *convoys) startLocked(class string, passengers []*passenger) *convoy {
	c := &convoy{class: class, places: map[string]int{}}
	for len(passengers) > 0 && c.take(passengers[0]) {
		passengers = passengers[1:]
	}
	if c.waiting = passengers; cs.byKey == nil {
		cs.byKey = map[convoyKey]*convoy{}
	}
	for key := range c.places {
		cs.byKey[convoyKey{class, key}] = c
	}
	return c
}

// handOver ends a convoy, and starts the next for those that wait.
func (cs *convoys) handOver(c *convoy) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for key := range c.places {
		if k := (convoyKey{c.class, key}); cs.byKey[k] == c {
			delete(cs.byKey, k)
		}
	}
	for now := time.Now(); len(c.waiting) > 0 && now.After(c.waiting[0].deadline); c.waiting = c.waiting[1:] {
		c.waiting[0].err = errContended
		c.waiting[0].wake <- nil
	}
	if len(c.waiting) > 0 {
		c.waiting[0].wake <- cs.startLocked(c.class, c.waiting)
	}
}

// take adds the operations of a passenger behind those that the convoy has. The first may be of any size.
func (c *convoy) take(p *passenger) bool {
	keys, bytes := len(c.parts), c.bytes
	for _, part := range p.parts {
		if _, known := c.places[string(part.HashKey)]; !known {
			keys++
		}
		bytes += len(part.HashKey) + len(part.Ops)
	}
	if len(c.members) > 0 && (keys > kv.MaxTransactionKeys || bytes > maxSharedBytes) {
		return false
	}
	for _, part := range p.parts {
		if i, known := c.places[string(part.HashKey)]; known {
			c.parts[i].Ops, c.parts[i].Blind = append(c.parts[i].Ops, part.Ops...), c.parts[i].Blind && part.Blind
		} else {
			part.Ops = slices.Clip(part.Ops) // so that it is copied when more are added
			c.places[string(part.HashKey)], c.parts = len(c.parts), append(c.parts, part)
		}
	}
	c.members, c.bytes = append(c.members, p), bytes
	return true
}

// distribute gives the members their outcomes, and wakes all but the first, which calls it.
func (c *convoy) distribute(results []kv.PartResult, err error) {
	for i, p := range c.members {
		p.err, p.alone = err, err != nil && !isUnknown(err) && len(c.members) > 1
		for j := 0; j < len(p.parts) && err == nil; j++ {
			all := &results[c.places[string(p.parts[j].HashKey)]].Results
			rest := skipResults(*all, p.parts[j].Ops)
			p.results, *all = append(p.results, kv.PartResult{Results: (*all)[:len(*all)-len(rest)]}), rest
		}
		if i > 0 {
			p.wake <- nil
		}
	}
}

// skipResults returns the results behind those of some operations.
func skipResults(results object.Results, ops []byte) object.Results {
	traits, _ := object.Check(ops)
	for range traits.Ops {
		results.Cut()
	}
	return results
}
