package route

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
)

const (
	// resolveInterval is the interval at which the shards' in-memory locks and monitors are checked for
	// abandoned transactions.
	resolveInterval = 500 * time.Millisecond
	// maxTasks is the maximum number of concurrent cleanup tasks on a server. maxRolling is the maximum number
	// of attempts that the task for one shard's monitors rolls forward concurrently.
	maxTasks   = 1 << 14
	maxRolling = 256
)

// A coordinator holds the state shared by a router's transactions. In the background, it closes their
// monitors, and finishes abandoned attempts in the shards that this server leads. All its steps are
// idempotent, so anything that fails is retried in the next round.
type coordinator struct {
	rt     *Router
	ctx    context.Context // cancelled when the router closes
	cancel context.CancelFunc

	outcomes, recovered *prometheus.CounterVec
	retries             prometheus.Counter

	unfinished error // the result of the last round; accessed only by run

	mu       sync.Mutex
	closable map[int32][]gate.Attempt // by table
	running  map[task]bool
}

// A task identifies the cleanup of one attempt's locks in a shard or, if id is 0, the cleanup of that shard's
// monitors.
type task struct {
	replica *host.Replica
	id      uint64
}

// Tasks returns the board that tracks the server's background work, for fronts that have background work of
// their own. It may be nil.
func (rt *Router) Tasks() *tasks.Board { return rt.host.Tasks() }

func startCoordinator(rt *Router, reg prometheus.Registerer) {
	c := &coordinator{
		rt: rt, running: map[task]bool{},
		outcomes: obs.Counters(reg, "arion_replica_transactions_total",
			"Transactions across hash keys coordinated by this server, by outcome: done, not_done, refused or unknown.",
			"outcome"),
		retries: obs.Counter(reg, "arion_replica_transaction_retries_total",
			"Transaction retries after a conflict, a shard split or a lost reply."),
		recovered: obs.Counters(reg, "arion_replica_transactions_recovered_total",
			"Abandoned transaction attempts whose locks this server has released, by outcome: committed or aborted.", "outcome"),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	rt.coordinator = c
	rt.gate.SetResolver(c)
	go c.run()
}

func (c *coordinator) count(v *kv.Verdict, err error) {
	outcome := "done"
	switch {
	case errors.Is(err, kv.ErrTimeout):
		outcome = "unknown"
	case err != nil:
		outcome = "refused"
	case v.Status != kv.OK:
		outcome = "not_done"
	}
	c.outcomes.WithLabelValues(outcome).Inc()
}

// closeLater schedules the closing of an attempt's monitor. All the attempt's locks must have been rolled
// forward.
func (c *coordinator) closeLater(table int32, a gate.Attempt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closable == nil {
		c.closable = map[int32][]gate.Attempt{}
	}
	c.closable[table] = append(c.closable[table], a)
}

var errAbandoned = errors.New("abandoned transactions still hold locks")

func (c *coordinator) run() {
	record := c.rt.Tasks().Task(tasks.Transactions, "model records")
	for wait.Sleep(c.ctx, resolveInterval) {
		c.mu.Lock()
		for table, attempts := range c.closable {
			go runContained(func() { target{rt: c.rt, table: table}.endMonitors(kv.KeyClose, attempts) })
		}
		c.closable = nil
		c.mu.Unlock()
		c.unfinished = nil
		c.rt.host.EachOf(setting.ModelRecords, c.look)
		record.Report(c.unfinished)
	}
}

// look starts cleaning up the abandoned transactions in a shard. Each attempt that holds locks gets its own
// task, so that an unresponsive shard delays only the transactions that depend on it.
func (c *coordinator) look(table, _ int32, r *host.Replica) {
	if !r.Leading() {
		return
	}
	left, to := r.Abandoned(), target{rt: c.rt, table: table}
	if left == nil {
		return
	}
	for a, hashKeys := range left.Locks {
		c.unfinished = errAbandoned
		c.start(task{r, a.ID}, func() { to.finish(a, [][][]byte{hashKeys}) })
	}
	if len(left.Committed)+len(left.Finished) > 0 {
		c.start(task{replica: r}, func() { to.tidyMonitors(left) })
	}
}

// start runs a task in the background, unless it is already running or maxTasks has been reached.
func (c *coordinator) start(t task, run func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running[t] || len(c.running) >= maxTasks {
		return
	}
	c.running[t] = true
	go func() {
		runContained(run)
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.running, t)
	}()
}

// tidyMonitors cleans up abandoned transaction monitors, the rows that record the outcomes of attempts. For each
// committed attempt, it rolls the locks forward and then retires the monitor. For each attempt that has already
// finished, it closes the monitor.
func (t target) tidyMonitors(left *gate.Abandoned) {
	var work panics.WaitGroup
	turns := make(chan struct{}, maxRolling)
	rolled := make([]gate.Attempt, len(left.Committed))
	for i, m := range left.Committed {
		turns <- struct{}{}
		work.Go(func() {
			defer func() { <-turns }()
			if t.rollAll(kv.KeyRollForward, m.Attempt, t.byShard(m.HashKeys)) {
				rolled[i] = m.Attempt
			}
		})
	}
	work.Wait()
	t.endMonitors(kv.KeyRetire, slices.DeleteFunc(rolled, func(a gate.Attempt) bool { return a.ID == 0 }))
	var finished []gate.Attempt
	for _, m := range left.Finished {
		finished = append(finished, m.Attempt)
	}
	t.endMonitors(kv.KeyClose, finished)
}

// Uncommitted implements gate.Resolver.
func (c *coordinator) Uncommitted(ctx context.Context, table int32, l *gate.Lock) bool {
	to := target{rt: c.rt, table: table}
	r, err := to.send(ctx, &kv.KeyStep{Do: kv.KeyPeek, ID: l.ID, Home: l.Home})
	if err == nil && r.status == kv.OK {
		_ = to.roll(ctx, kv.KeyRollForward, l.Attempt, [][]byte{[]byte(l.HashKey)}) // on failure, the reader asks again
	}
	return err == nil && r.status != kv.OK
}
