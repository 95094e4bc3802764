package route

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/kv/key"
)

// maxPartitions bounds what a reply may make us allocate.
const maxPartitions = 1 << 20

// Partition is where one partition lives.
type Partition struct {
	Leader    *mux.Node // nil = none known
	Followers []*mux.Node
}

// Snapshot is one answer of a meta server. It is never changed.
type Snapshot struct {
	TableID, Count int32
	Partitions     []Partition
	// Number tells this table from others that have had its name, and NameTag makes servers refuse
	// requests once it has another name. Both are 0 if the meta server does not tell the number.
	Number  int64
	NameTag uint32
	// Model is that of the table; empty if the meta server does not tell it.
	Model string
}

// Pick places a partition hash.
func (s *Snapshot) Pick(hash uint64) int32 { return key.PartitionIndex(hash, s.Count) }

// Waiter is told once, on the refreshing goroutine and without locks, that a
// refresh ended. It must not block.
type Waiter interface{ OnRoute(err error) }

// Table is the routing of one table.
type Table struct {
	name string
	o    Options

	now atomic.Pointer[Snapshot]

	mu      sync.Mutex
	running bool
	lastAt  time.Time
	waiters []Waiter
}

// Options of a Table.
type Options struct {
	Metas   *Metas
	Pool    *mux.Pool
	Timeout time.Duration // of one refresh
	// Gap is the least time between two refreshes.
	Gap       time.Duration
	Context   context.Context                                   // ends refreshing
	WaitGroup *sync.WaitGroup                                   // counts refreshing goroutines
	OnRefresh func(table string, took time.Duration, err error) // may be nil
}

// NewTable makes a table of unknown routing.
func NewTable(name string, o Options) *Table {
	return &Table{name: name, o: o}
}

// Current gives what is known, nil before the first answer.
func (t *Table) Current() *Snapshot { return t.now.Load() }

// Refresh asks for routing newer than stale (nil = any). It reports false, and
// does not use w, if there is some already. Otherwise w, which may be nil, is
// told when the refresh that is running, or now begins, has ended. However many
// callers find the same routing stale, one question is asked.
func (t *Table) Refresh(stale *Snapshot, w Waiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now.Load() != stale {
		return false
	}
	if w != nil {
		t.waiters = append(t.waiters, w)
	}
	if t.running {
		return true
	}
	t.running = true
	t.o.WaitGroup.Go(t.refresh)
	return true
}

// refresh runs one query and notifies the waiters after releasing mu, so they may call Refresh
// again. Each success installs a new Snapshot even if nothing has changed, which lets Refresh
// detect staleness by comparing pointers.
func (t *Table) refresh() {
	start := time.Now()
	s, err := t.query()
	if t.o.OnRefresh != nil {
		t.o.OnRefresh(t.name, time.Since(start), err)
	}
	t.mu.Lock()
	if err == nil {
		t.now.Store(s)
	} else if c := code.Of(err); c == code.ObjectNotFound || c == code.ACLDeny {
		t.now.Store(nil) // any other failure keeps the old routing: data is served without meta servers
	}
	t.running, t.lastAt = false, time.Now()
	waiters := t.waiters
	t.waiters = nil
	t.mu.Unlock()
	for _, w := range waiters {
		w.OnRoute(err)
	}
}

func (t *Table) query() (*Snapshot, error) {
	ctx, cancel := context.WithTimeout(t.o.Context, t.o.Timeout)
	defer cancel()
	t.mu.Lock()
	wait := t.o.Gap - time.Since(t.lastAt)
	t.mu.Unlock()
	if wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	q, err := t.o.Metas.Query(ctx, t.name)
	if err != nil {
		return nil, err
	}
	return t.snapshot(q)
}

// snapshot validates a meta server's reply and converts it. A partition that the reply omits has no
// leader.
func (t *Table) snapshot(q *admin.QueryCfgResponse) (*Snapshot, error) {
	if q.PartitionCount < 1 || q.PartitionCount > maxPartitions || len(q.Partitions) == 0 {
		return nil, fmt.Errorf("%w: routing with %d partitions", wire.ErrMalformed, q.PartitionCount)
	}
	s := &Snapshot{TableID: q.AppID, Count: q.PartitionCount, Partitions: make([]Partition, q.PartitionCount)}
	if q.TableNumber != nil {
		s.Number, s.NameTag = *q.TableNumber, frame.TagOf(t.name)
	}
	if q.Model != nil {
		s.Model = *q.Model
	}
	for _, p := range q.Partitions {
		if p.Pid == nil || p.Pid.PartitionIndex < 0 || p.Pid.PartitionIndex >= s.Count {
			return nil, fmt.Errorf("%w: routing of partition %v", wire.ErrMalformed, p.Pid)
		}
		at := &s.Partitions[p.Pid.PartitionIndex]
		if addr := p.Primary.String(); !p.Primary.IsZero() {
			at.Leader = t.o.Pool.Node(addr)
		}
		for _, f := range p.Secondaries {
			if !f.IsZero() {
				at.Followers = append(at.Followers, t.o.Pool.Node(f.String()))
			}
		}
	}
	return s, nil
}
