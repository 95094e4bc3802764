package load

import (
	"maps"
	"slices"
	"sync"
)

// Table adds up the loads of a table's replicas on one node. What a replica has counted stays in the
// sums when it closes: Prometheus takes a counter that falls for one that has restarted from zero,
// and would show all that is left as a burst of requests.
//
// The zero Table is ready, and it is safe for concurrent use. Requests never take its lock.
type Table struct {
	mu     sync.Mutex
	open   []*Load
	closed Sums
}

// Sums are the counts of several replicas together.
type Sums struct {
	Totals
	Reads, Writes Histogram
	Queued        [Kinds]Histogram
	Slow          uint64 // requests over the slow query threshold
	Examined      uint64 // see Load.Examined
}

func (s *Sums) add(l *Load) {
	for o := range Ops {
		s.Requests[o] += l.ops[o].requests.Load()
		s.Bytes[o] += l.ops[o].bytes.Load()
	}
	s.Slow += l.Slow.Load()
	s.Examined += l.Examined.Load()
	s.Reads.Add(&l.ReadLatency)
	s.Writes.Add(&l.WriteLatency)
	s.Rejected.add(l)
	for k := range Kinds {
		s.Queued[k].Add(&l.Queued[k])
	}
}

// Open returns the Load for a replica that has been opened.
func (t *Table) Open() *Load {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = append(t.open, new(Load))
	return t.open[len(t.open)-1]
}

// Close keeps the counts of l and lets go of the rest. It must be called once at most.
func (t *Table) Close(l *Load) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = slices.DeleteFunc(t.open, func(o *Load) bool { return o == l })
	t.closed.add(l)
}

// Sums returns the counts of the open and the closed replicas.
func (t *Table) Sums() Sums {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.closed
	s.Reads.Buckets, s.Writes.Buckets = maps.Clone(s.Reads.Buckets), maps.Clone(s.Writes.Buckets)
	for k := range Kinds {
		s.Queued[k].Buckets = maps.Clone(s.Queued[k].Buckets)
	}
	for _, l := range t.open {
		s.add(l)
	}
	return s
}
