package aerospike

import (
	"context"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/setcount"
)

// Applications use info commands to get the number of records in a set, so these counts are updated on every
// write; see packages setcount and recount.

// catchUpWait is how long a request waits for followers to apply the acknowledged writes.
const catchUpWait = 500 * time.Millisecond

// mayCount returns an error unless the caller is allowed to see the record counts of a namespace.
func (s *session) mayCount(t *mapped) error { return s.front.o.Guard.May(s.who, acl.Read, t.Name) }

// mayCountAnySet reports whether the caller is allowed to read at least one set of a namespace.
func (s *session) mayCountAnySet(t *mapped) bool {
	_, err := s.front.o.Guard.Parts(s.who, acl.Read, t.Name)
	return err == nil
}

// maySeeSet returns an error unless the caller is allowed to see the record count of a set.
func (s *session) maySeeSet(t *mapped, set string) error {
	return s.front.o.Gate.AllowsSet(s.who, acl.Read, t.Name, []byte(set))
}

// updateCounts brings the record counts of the given namespaces up to date, if the caller is allowed to read any
// of their sets. It stops waiting when the request runs out of time, in which case the counts may be inexact or
// unknown.
func (s *session) updateCounts(tables ...mapped) {
	f := s.front
	var ids []int32
	for _, t := range tables {
		if s.mayCountAnySet(&t) && t.elsewhere == nil {
			ids = append(ids, t.ID)
		}
	}
	catchUp, cancel := context.WithDeadline(context.Background(), s.infoBegan.Add(catchUpWait))
	defer cancel()
	f.o.Gate.CatchUp(catchUp, ids)

	ctx, cancel := context.WithDeadline(context.Background(), s.infoBegan.Add(censusWait))
	defer cancel()
	for _, id := range ids {
		f.o.Inventory.RefreshCounts(ctx, id, censusWait)
	}
}

// counts returns the record counts of this node's replicas of a namespace. It fails if the caller is not
// allowed to read the namespace, or if the counts are unknown.
func (s *session) counts(t *mapped) ([]inventory.Counted, error) {
	if err := s.mayCount(t); err != nil || t.elsewhere != nil {
		return nil, err
	}
	return s.front.knownCounts(t.ID)
}

// knownCounts returns the record counts of this node's replicas of a table. It fails with errCounting until the
// replicas have been scanned after an event such as a restart or a split, because the counts may be completely wrong.
func (f *Front) knownCounts(table int32) ([]inventory.Counted, error) {
	if f.o.Inventory.CountAccuracies()[table] == setcount.Invalid {
		return nil, errCounting
	}
	return f.o.Inventory.Counts(table), nil
}

func totalOf(r inventory.Counted) (total setcount.Amount) {
	for _, a := range r.Sets {
		total = total.Plus(a)
	}
	return total
}

// resultForAbsentSet changes NoIndex to NotFound if this node has no records in the requested set. For jobs
// and aggregations, Aerospike reports a missing set before a missing index, and clients treat that as an
// empty result.
func (s *session) resultForAbsentSet(fields aerospike.Fields, code uint8) uint8 {
	set := string(fields.Get(aerospike.FieldSet))
	if code != aerospike.NoIndex || set == "" {
		return code
	}
	v := s.view()
	t := v.table(string(fields.Get(aerospike.FieldNamespace)))
	if t == nil {
		return code
	}
	s.infoBegan = time.Now()
	s.updateCounts(*t)
	replicas, err := s.counts(t)
	if err != nil {
		return code
	}
	for _, r := range replicas {
		if _, has := r.Sets[set]; has {
			return code
		}
	}
	return aerospike.NotFound
}
