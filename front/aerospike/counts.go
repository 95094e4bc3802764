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

// Applications take the number of records in a set from the info commands, so these numbers follow every write; see
// package setcount. This file decides when the replicas correct them by reading their records.

const (
	// catchUpWait is how long a request waits for followers to apply the acknowledged writes.
	catchUpWait = 500 * time.Millisecond
	// recountRest is the ratio of the pause after a recount that was not quick to its duration.
	recountRest = 4
	// recountCheck is the interval at which invalid counts are looked for.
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
	ctx  context.Context // ends when the front closes
	stop context.CancelFunc
}

// startRecounts corrects invalid counts without waiting for a request, which would otherwise get them.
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

// mayCount reports whether the caller may see the counts of a namespace.
func (s *session) mayCount(t *mapped) error { return s.front.o.Guard.May(s.who, acl.Read, t.Name) }

// updateCounts brings the counts of namespaces up to date, as far as the time of the request allows.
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
		case last.took > censusWait: // waiting would be in vain
			value.Peek(0)
		default:
			_, _ = value.Fresh(ctx, 0) // after a timeout, the request gets the inexact counts
		}
	}
}

// counts returns the replicas of a namespace on this node with their records, for a caller who may read it.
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

// resultForAbsentSet turns NoIndex into NotFound if this node has no record of the request's set. Like the original,
// jobs and aggregations report the missing set first, and clients take that for an empty result.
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
