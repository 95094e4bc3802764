package redis

import (
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

// txnMerger merges contended transactions. Transactions on a hot key, such as a shared counter, would
// otherwise take the key's lock one at a time, at a cost of about three writes each. Instead, a transaction
// waits if it shares a key with one that is in progress on this server. All waiting transactions are then
// merged and run as a single transaction. If that transaction is rejected, each member is retried on its own.
//
// Transactions are merged only if they belong to the same user and have no guards. Read-only transactions are
// not merged with transactions that write.
type txnMerger struct{ queues[*queuedTxn] }

// A mergedTxn consists of several transactions, its members, which are committed as one.
type mergedTxn struct {
	parts   []kv.Part
	places  map[string]int // index in parts of each hash key
	bytes   int
	members []*queuedTxn
}

// A queuedTxn is one connection's transaction, waiting to run as part of a mergedTxn.
type queuedTxn struct {
	parts    []kv.Part
	deadline time.Time // latest time at which it may start

	results []kv.PartResult
	err     error
	alone   bool // neither results nor err is final; the transaction must be retried on its own
}

// transact runs a transaction without guards, merging it with other transactions if its keys are contended.
// It returns the same errors as session.transact.
func (m *txnMerger) transact(s *session, t *kv.Transaction) ([]kv.PartResult, error) {
	if !s.hasRightsFor(t.Parts) {
		return s.transact(t) // a leader rejects it and writes the audit log entry
	}
	p := &queuedTxn{parts: t.Parts, deadline: s.front.jobDeadline()}
	class := fmt.Sprintf("%s %d %q %t", s.database, s.pinned, s.guard.Name(s.who), t.Writes())
	m.runMerged(class, p, func(c *mergedTxn) ([]kv.PartResult, error) {
		return s.transact(&kv.Transaction{Parts: c.parts, Pipeline: t.Pipeline || len(c.members) > 1})
	})
	if p.alone {
		return s.transact(t)
	}
	return p.results, p.err
}

// runMerged queues transaction p and blocks until p has an outcome. If p reaches the front of the queue,
// runMerged merges the waiting transactions into a single transaction, and executes it with the given function.
func (m *txnMerger) runMerged(class string, p *queuedTxn, run func(*mergedTxn) ([]kv.PartResult, error)) {
	err := m.serve(p, queueNames(class, p.parts), func(q *queue[*queuedTxn]) int {
		if time.Now().After(p.deadline) {
			p.err = errContended
			return 1
		}
		c := &mergedTxn{places: map[string]int{}}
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

// hasRightsFor reports whether the connection is allowed to run parts. This must be checked before merging,
// because a mergedTxn runs with its first member's credentials, and different credentials of the same user
// may have different rights.
func (s *session) hasRightsFor(parts []kv.Part) bool {
	t, err := s.selectedTable()
	return err == nil && !slices.ContainsFunc(parts, func(p kv.Part) bool {
		allowed, err := s.guard.Parts(s.who, gate.RightsForPart(&p), t.Name)
		return err != nil || !allowed.Has(p.HashKey)
	})
}

// take appends the operations of p to c. It returns false if that would make c too large.
// The first member is always accepted, whatever its size.
func (c *mergedTxn) take(p *queuedTxn) bool {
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
			part.Ops = slices.Clip(part.Ops) // make a later append copy the slice
			c.places[string(part.HashKey)], c.parts = len(c.parts), append(c.parts, part)
		}
	}
	c.members, c.bytes = append(c.members, p), bytes
	return true
}

// distribute splits the results of c, or its error, among its members.
func (c *mergedTxn) distribute(results []kv.PartResult, err error) {
	for _, p := range c.members {
		p.err, p.alone = err, err != nil && !isUnknown(err) && len(c.members) > 1
		for j := 0; j < len(p.parts) && err == nil; j++ {
			all := &results[c.places[string(p.parts[j].HashKey)]].Results
			rest := skipResults(*all, p.parts[j].Ops)
			p.results, *all = append(p.results, kv.PartResult{Results: (*all)[:len(*all)-len(rest)]}), rest
		}
	}
}

// skipResults returns what remains of results after skipping one result for each operation in ops.
func skipResults(results object.Results, ops []byte) object.Results {
	traits, _ := object.Check(ops)
	for range traits.Ops {
		results.Cut()
	}
	return results
}
