package aerospike

import (
	"context"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/setcount"
)

// Applications use info commands to get the number of records in a set, so these counts are updated on every
// write; see package setcount. This file decides when a replica corrects its counts by scanning its records
// (a recount).

const (
	// catchUpWait is how long a request waits for followers to apply the acknowledged writes.
	catchUpWait = 500 * time.Millisecond
	// A recount that takes longer than quickCensus is followed by a pause of recountRest times its duration.
	recountRest = 4
	// recountCheck is the interval between checks for invalid counts.
	recountCheck = 2 * time.Second
)

// recount describes the latest recount of a table.
type recount struct {
	ended time.Time
	took  time.Duration
}

func (r recount) resting() bool {
	return r.took > quickCensus && time.Since(r.ended) < recountRest*r.took
}

// recounts runs at most one recount for each table.
type recounts struct {
	perTable[cached.Value[recount]]
	ctx  context.Context // cancelled when the front closes
	stop context.CancelFunc
}

// startRecounts starts a goroutine that corrects invalid counts in the background. Without it, the next
// request would receive the invalid counts.
func (f *Front) startRecounts() {
	r := &f.recounts
	r.ctx, r.stop = context.WithCancel(context.Background())
	go func() {
		defer panics.Contain("aerospike", nil)
		for wait.Sleep(r.ctx, recountCheck) {
			for table, accuracy := range f.o.Inventory.CountAccuracies() {
				if accuracy == setcount.Invalid && !f.recountOf(table).Last().resting() {
					_, _ = f.recountOf(table).Fresh(r.ctx, 0) // fails only if the front closes
				}
			}
		}
	}()
}

func (f *Front) recountOf(table int32) *cached.Value[recount] {
	return f.recounts.of(f.o.Inventory, table, func() *cached.Value[recount] {
		return &cached.Value[recount]{Fetch: func() (recount, error) {
			defer panics.Contain("aerospike", nil)
			ctx, began := f.recounts.ctx, time.Now()
			err := f.o.Inventory.Recount(ctx, table)
			if err != nil && ctx.Err() == nil {
				f.throttledError(err, "failed to count records")
			}
			return recount{ended: time.Now(), took: time.Since(began)}, nil
		}}
	})
}

// mayCount returns an error unless the caller is allowed to see the record counts of a namespace.
func (s *session) mayCount(t *mapped) error { return s.front.o.Guard.May(s.who, acl.Read, t.Name) }

// updateCounts brings the record counts of the given namespaces up to date. It stops waiting when the request
// runs out of time, in which case the counts may be inexact.
func (s *session) updateCounts(tables ...mapped) {
	f := s.front
	var ids []int32
	for i := range tables {
		if t := &tables[i]; t.elsewhere == nil && s.mayCount(t) == nil {
			ids = append(ids, t.ID)
		}
	}
	catchUp, cancel := context.WithDeadline(f.recounts.ctx, s.infoBegan.Add(catchUpWait))
	defer cancel()
	f.o.Gate.CatchUp(catchUp, ids)

	ctx, cancel := context.WithDeadline(f.recounts.ctx, s.infoBegan.Add(censusWait))
	defer cancel()
	accuracies := f.o.Inventory.CountAccuracies()
	for _, id := range ids {
		value := f.recountOf(id)
		last := value.Last()
		switch {
		case accuracies[id] == setcount.Exact, last.resting():
		case last.took > censusWait: // the recount would not finish in time
			value.Peek(0)
		default:
			_, _ = value.Fresh(ctx, 0) // on timeout, the request gets inexact counts
		}
	}
}

// counts returns the record counts of this node's replicas of a namespace. It fails if the caller is not
// allowed to read the namespace.
func (s *session) counts(t *mapped) ([]inventory.Counted, error) {
	if err := s.mayCount(t); err != nil || t.elsewhere != nil {
		return nil, err
	}
	return s.front.o.Inventory.Counts(t.ID), nil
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
	if err != nil || s.front.o.Inventory.CountAccuracies()[t.ID] == setcount.Invalid {
		return code
	}
	for _, r := range replicas {
		if _, has := r.Sets[set]; has {
			return code
		}
	}
	return aerospike.NotFound
}
