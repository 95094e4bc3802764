package redis

import (
	"fmt"
	"slices"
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
type convoys struct{ queues[*passenger] }

// convoy is the transactions that run as one.
type convoy struct {
	parts   []kv.Part
	places  map[string]int // of the hash keys in parts
	bytes   int
	members []*passenger
}

// passenger is the transaction of one connection.
type passenger struct {
	parts    []kv.Part
	deadline time.Time // for its turn

	results []kv.PartResult
	err     error
	alone   bool // it has neither, and has to run by itself
}

// transact runs a transaction that has no guards. The error is as for session.transact.
func (cs *convoys) transact(s *session, t *kv.Transaction) ([]kv.PartResult, error) {
	if !s.hasRightsFor(t.Parts) {
		return s.transact(t) // which is refused, and audited, at a leader
	}
	p := &passenger{parts: t.Parts, deadline: s.front.jobDeadline()}
	class := fmt.Sprintf("%s %d %q %t", s.database, s.pinned, s.guard.Name(s.who), t.Writes())
	cs.travel(class, p, func(c *convoy) ([]kv.PartResult, error) {
		return s.transact(&kv.Transaction{Parts: c.parts, Pipeline: t.Pipeline || len(c.members) > 1})
	})
	if p.alone {
		return s.transact(t)
	}
	return p.results, p.err
}

// travel returns once p has its outcome. If p comes to lead a convoy, run carries it out.
func (cs *convoys) travel(class string, p *passenger, run func(*convoy) ([]kv.PartResult, error)) {
	err := cs.serve(p, queueNames(class, p.parts), func(q *queue[*passenger]) int {
		if time.Now().After(p.deadline) {
			p.err = errContended
			return 1
		}
		c := &convoy{places: map[string]int{}}
		for _, next := range q.waiting() {
			if !c.take(next) {
				break
			}
		}
		q.rename(queueNames(class, c.parts))
		c.distribute(run(c))
		return len(c.members)
	})
	if err != nil {
		p.err = err
	}
}

func queueNames(class string, parts []kv.Part) []queueName {
	names := make([]queueName, len(parts))
	for i := range parts {
		names[i] = queueName{class, string(parts[i].HashKey)}
	}
	return names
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

// take adds the operations of a passenger behind those that the convoy has. The first may be of any size.
func (c *convoy) take(p *passenger) bool {
	keys, bytes := len(c.parts), c.bytes
	for _, part := range p.parts {
		if _, known := c.places[string(part.HashKey)]; !known {
			keys++
		}
		bytes += len(part.HashKey) + len(part.Ops)
	}
	if len(c.members) > 0 && (keys > kv.MaxPipelineKeys || bytes > maxSharedBytes) {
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

// distribute gives the members their outcomes.
func (c *convoy) distribute(results []kv.PartResult, err error) {
	for _, p := range c.members {
		p.err, p.alone = err, err != nil && !isUnknown(err) && len(c.members) > 1
		for j := 0; j < len(p.parts) && err == nil; j++ {
			all := &results[c.places[string(p.parts[j].HashKey)]].Results
			rest := skipResults(*all, p.parts[j].Ops)
			p.results, *all = append(p.results, kv.PartResult{Results: (*all)[:len(*all)-len(rest)]}), rest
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
