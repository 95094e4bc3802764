package route

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/retry"
)

// Waiter is told once, on the refreshing goroutine and without locks, that a
// refresh ended. It must not block.
type Waiter interface{ OnRoute(err error) }

// Table is the routing of one table.
type Table struct {
	name string
	o    Options

	// Budget limits the retries of calls. Each table has its own, so that a throttled table does not
	// affect the others.
	Budget retry.Budget

	now   atomic.Pointer[Snapshot]
	clock atomic.Int64 // see clock.go
	// hurry tells a refresh that waits for its turn that the turn may have come sooner.
	hurry chan struct{}

	mu      sync.Mutex
	running bool
	pacer   pacer
	waiters []Waiter
	whole   bool    // Refresh has been called for the running refresh
	doubted []int32 // the partitions for which Verify has been called
}

// Options of a Table.
type Options struct {
	Metas   *Metas
	Pool    *mux.Pool
	Timeout time.Duration // of one refresh
	// Gap is the least time between two refreshes. It grows while the routing is unchanged.
	Gap       time.Duration
	Context   context.Context                                   // ends refreshing
	WaitGroup interface{ Go(func()) }                           // counts refreshing goroutines
	OnRefresh func(table string, took time.Duration, err error) // may be nil
}

// NewTable makes a table of unknown routing.
func NewTable(name string, o Options) *Table {
	return &Table{name: name, o: o, hurry: make(chan struct{}, 1), pacer: pacer{minGap: o.Gap}}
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
	t.whole = true
	t.joinLocked(w)
	return true
}

// Verify is Refresh for a caller that only doubts the leader of one partition of known. The whole
// routing is fetched only if that leader has changed. A server that is merely slow makes all its clients
// doubt at once, and whole routings for all of them would be load enough to keep the cluster slow.
func (t *Table) Verify(known *Snapshot, partition int32, w Waiter) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.now.Load() != known {
		return false
	}
	if !slices.Contains(t.doubted, partition) {
		t.doubted = append(t.doubted, partition)
	}
	t.joinLocked(w)
	return true
}

// Suspect notes that a call has failed at a leader, or for nil that it has found none. It reports whether
// the routing has been unchanged for longer than a failover takes.
func (t *Table) Suspect(leader *mux.Node) (stalled bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pacer.suspect(time.Now(), leader) {
		select {
		case t.hurry <- struct{}{}:
		default:
		}
	}
	return t.pacer.stalled()
}

// Recovered notes that a call has succeeded after Suspect, so that the next failure gets a prompt refresh.
func (t *Table) Recovered() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pacer.endOutage()
}

func (t *Table) joinLocked(w Waiter) {
	if w != nil {
		t.waiters = append(t.waiters, w)
	}
	if !t.running {
		t.running = true
		t.o.WaitGroup.Go(t.refresh)
	}
}

// refresh serves the callers of Refresh and Verify, and notifies the waiters after releasing mu, so they
// may call again. Each whole routing installs a new Snapshot even if nothing has changed, which lets Refresh
// detect staleness by comparing pointers.
func (t *Table) refresh() {
	t.pace()
	start, before := time.Now(), t.now.Load()
	ctx, cancel := context.WithTimeout(t.o.Context, t.o.Timeout)
	defer cancel()
	if t.verified(ctx) {
		t.report(start, nil)
		t.mu.Lock()
		if !t.whole { // Refresh may have been called meanwhile
			t.endAndUnlock(before, nil)
			return
		}
		t.mu.Unlock()
	}
	s, err := t.query(ctx, nil)
	t.report(start, err)
	t.mu.Lock()
	if err == nil {
		t.now.Store(s)
	} else if c := code.Of(err); c == code.ObjectNotFound || c == code.ACLDeny {
		t.now.Store(nil) // any other failure keeps the old routing: data is served without meta servers
	}
	t.endAndUnlock(before, err)
}

// report tells the hook of an answer from the meta servers. mu must not be held.
func (t *Table) report(start time.Time, err error) {
	if t.o.OnRefresh != nil {
		t.o.OnRefresh(t.name, time.Since(start), err)
	}
}

func (t *Table) endAndUnlock(before *Snapshot, err error) {
	t.pacer.refreshed(time.Now(), before.sameLeaders(t.now.Load()))
	waiters := t.waiters
	t.running, t.whole, t.waiters, t.doubted = false, false, nil, nil
	t.mu.Unlock()
	for _, w := range waiters {
		w.OnRoute(err)
	}
}

// pace waits until the pacer allows the next refresh.
func (t *Table) pace() {
	for t.o.Context.Err() == nil {
		t.mu.Lock()
		wait := time.Until(t.pacer.next())
		t.mu.Unlock()
		if wait <= 0 {
			return
		}
		select {
		case <-time.After(wait):
		case <-t.hurry:
		case <-t.o.Context.Done():
		}
	}
}

// verified asks for the doubted partitions alone, unless the whole routing is wanted anyway, and reports
// whether their leaders are unchanged. A partition that is doubted during the question has to be doubted again.
func (t *Table) verified(ctx context.Context) bool {
	t.mu.Lock()
	whole, doubted := t.whole, slices.Clone(t.doubted)
	t.mu.Unlock()
	if whole {
		return false
	}
	part, err := t.query(ctx, doubted)
	return err == nil && t.now.Load().agrees(part, doubted)
}

// query asks for the given partitions, or else for all.
func (t *Table) query(ctx context.Context, partitions []int32) (*Snapshot, error) {
	q, err := t.o.Metas.query(ctx, &admin.QueryCfgRequest{
		AppName: t.name, PartitionIndices: partitions,
		WantsNumber: new(true), WantsShards: new(true), WantsSealKey: new(true),
	})
	if err != nil {
		return nil, err
	}
	if q.NowUnixMs != nil {
		t.SetClock(*q.NowUnixMs)
	}
	return t.snapshot(q)
}
