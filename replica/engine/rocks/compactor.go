package rocks

// #include "native/src/shim.h"
import "C"

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/lsm"
)

// A compactor merges the table files of one store. RocksDB's automatic compactions are disabled: an
// lsm.Planner chooses the jobs, and the Opener's workers run them.
type compactor struct {
	s      *store
	device uint64 // device ID of the store's directory, or 0 if unknown
	// queued is set while the store is waiting for a worker. It is guarded by the workers' mutex.
	queued bool

	// These fields are atomic because Apply and Stats must not wait for the planner.
	level0    atomic.Int64 // number of level 0 tables, or 0 if they are allowed to accumulate
	scenario  atomic.Int32
	running   atomic.Int64
	figures   atomic.Pointer[lsm.Figures]
	allotted  atomic.Pointer[allotment]
	written   atomic.Uint64 // bytes written since the last tick
	quiet     atomic.Bool   // lsm.View.Quiet
	writtenAt time.Time     // accessed only by the maintainer
	// look determines when to replan even though no table has changed.
	look atomic.Pointer[replanTrigger]

	mu      sync.Mutex
	ended   *sync.Cond // signalled when a job ends
	planner lsm.Planner
	tables  []*lsm.Table
	jobs    map[*lsm.Job]context.CancelFunc
	begun   uint64 // number of jobs started
	paused  int
	outcome chan<- error // receives the result of the manual compaction in progress, if any
	retryAt time.Time    // after a failure, no job starts before this time
	backoff time.Duration
}

// replanTrigger holds the conditions for replanning: a time, a clock value and a read count. Reaching any of them
// triggers a new plan.
type replanTrigger struct {
	at    time.Time
	clock uint32 // 0 means never
	reads uint64
}

const (
	// lookInterval is the maximum time between two plans, and readsPerLook is the maximum number of reads
	// between them.
	lookInterval = 10 * time.Minute
	readsPerLook = 16 << 10
	// The delay after a failed job starts at firstBackoff and doubles up to lastBackoff.
	firstBackoff, lastBackoff = time.Second, time.Minute
)

func (c *compactor) init(s *store) {
	c.s, c.ended, c.jobs = s, sync.NewCond(&c.mu), map[*lsm.Job]context.CancelFunc{}
	c.planner.TableBytes = s.opener.cfg.TableBytes
	c.figures.Store(new(lsm.Figures))
	c.look.Store(new(replanTrigger))
	c.allotted.Store(&allotment{jobs: float64(s.opener.cfg.Threads)})
	if st := new(syscall.Stat_t); syscall.Stat(s.dir, st) == nil {
		c.device = uint64(st.Dev) //nolint:unconvert // its type differs between systems
	}
}

// wake schedules the planner to run on a worker. It does not block.
func (c *compactor) wake() { c.s.opener.workers.add(c) }

// flushed is called on a RocksDB thread whenever a flush creates a level 0 table.
func (c *compactor) flushed() {
	if setting.Scenario(c.scenario.Load()) != setting.ScenarioBulkLoad {
		c.level0.Add(1)
	}
	c.wake()
}

func (c *compactor) setScenario(s setting.Scenario) {
	if setting.Scenario(c.scenario.Swap(int32(s))) != s {
		c.level0.Store(0)
		c.wake()
	}
}

// tick wakes the compactor if it needs to replan, and returns the database's current demand. The caller must
// have called store.enter.
func (c *compactor) tick(now time.Time) demand {
	d := demand{c.device, c.figures.Load().Pressure, c.level0.Load(), c.written.Swap(0)}
	if c.noteQuiet(now, d.written > 0) || c.due(now) {
		c.wake()
	}
	return d
}

// noteQuiet is called on every tick, and reports whether the database has just become idle, with no writes
// for Config.QuietAfter.
func (c *compactor) noteQuiet(now time.Time, written bool) bool {
	if written || c.writtenAt.IsZero() {
		c.writtenAt = now
	}
	after := c.s.opener.cfg.QuietAfter
	quiet := after > 0 && now.Sub(c.writtenAt) >= after
	return !c.quiet.Swap(quiet) && quiet
}

// due reports whether it is time to replan even though no table has changed.
func (c *compactor) due(now time.Time) bool {
	look, state := c.look.Load(), C.arion_get_state(c.s.c)
	slowed := c.s.writeRate() > 0 // possibly because of pinned tables, whose release triggers no event
	return !now.Before(look.at) || look.clock != 0 && uint32(state.clock) >= look.clock || uint64(state.reads) >= look.reads || slowed
}

// work runs the next job, if one is due.
func (c *compactor) work() {
	if c.s.enter() != nil {
		return
	}
	defer c.s.leave()
	ctx, cancel := context.WithCancel(c.s.life)
	defer cancel()
	j, flush := c.begin(cancel)
	if flush && c.s.take("flush", C.arion_flush(c.s.c, 1)) == nil { // RocksDB records a failure as its background error
		c.wake()
	}
	if j == nil {
		return
	}
	c.wake() // another job may be able to run concurrently
	written, err := c.s.merge(ctx, j)
	c.s.opener.compacted[j.Reason].Add(written)
	c.s.direct.merged()
	c.end(j, err)
	c.wake()
}

// viewLocked returns the current state of the database for the planner.
func (c *compactor) viewLocked() lsm.View {
	state := C.arion_get_state(c.s.c)
	c.tables = c.s.listTables(c.tables, uint64(state.reads))
	return lsm.View{
		Tables: c.tables, Clock: uint32(state.durable_clock), Owned: key.Slots{From: uint32(state.from_slot), To: uint32(state.to_slot)},
		Reads: uint64(state.reads), Quiet: c.quiet.Load(), Scenario: setting.Scenario(c.scenario.Load()), Now: time.Now(),
		HeldBytes: c.s.heldBytes(c.tables),
	}
}

// begin returns the next job that is due, or nil, and updates the published estimates. The second result is true
// if the memtable should be flushed, because some expired records cannot be dropped by any job until after the
// next flush; see clock.h.
func (c *compactor) begin(cancel context.CancelFunc) (j *lsm.Job, flush bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.viewLocked()
	defer c.publishLocked(v)
	if c.paused > 0 || v.Now.Before(c.retryAt) {
		return nil, false
	}
	// After a background error RocksDB stops its own jobs, but it would still run ours.
	if err := c.s.take("background", C.arion_background_error(c.s.c)); err != nil {
		c.failLocked(err, v.Now)
		return nil, false
	}
	j = c.planner.Next(v)
	if j != nil {
		c.jobs[j] = cancel
		c.begun++
		c.running.Add(1)
	}
	if !c.planner.Ordered() {
		c.answerLocked(nil)
	}
	return j, j == nil && c.planner.AwaitsClock(v, c.s.clock())
}

func (c *compactor) publishLocked(v lsm.View) {
	v.Clock = c.s.clock()
	f := c.planner.Figures(v)
	c.figures.Store(&f)
	look := &replanTrigger{at: v.Now.Add(lookInterval), clock: f.ExpiresAt, reads: v.Reads + readsPerLook}
	for _, at := range []time.Time{c.retryAt, c.planner.PausedUntil()} {
		if at.After(v.Now) && at.Before(look.at) {
			look.at = at
		}
	}
	c.look.Store(look)
	var level0 int64
	for _, t := range v.Tables {
		if t.Level == 0 && v.Scenario != setting.ScenarioBulkLoad {
			level0++
		}
	}
	c.level0.Store(level0)
}

func (c *compactor) end(j *lsm.Job, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.planner.Done(j, err == nil, now)
	delete(c.jobs, j)
	c.running.Add(-1)
	c.ended.Broadcast()
	defer func() { c.publishLocked(c.viewLocked()) }()
	switch {
	case err == nil:
		c.backoff = 0
	case !errors.Is(err, errCancelled):
		c.s.opener.failedJobs.Add(1)
		c.failLocked(err, now)
	}
}

func (c *compactor) failLocked(err error, now time.Time) {
	c.backoff = min(max(2*c.backoff, firstBackoff), lastBackoff)
	c.retryAt = now.Add(c.backoff)
	c.answerLocked(err)
}

// answerLocked ends the manual compaction in progress, if any, with the result err.
func (c *compactor) answerLocked(err error) {
	if c.outcome != nil {
		c.planner.Withdraw()
		c.outcome <- err
		c.outcome = nil
	}
}

// pause cancels the running jobs and waits for them to finish. No new job starts until resume is called.
func (c *compactor) pause() (resume func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused++
	for _, cancel := range c.jobs {
		cancel()
	}
	for len(c.jobs) > 0 {
		c.ended.Wait()
	}
	return func() {
		c.mu.Lock()
		c.paused--
		c.mu.Unlock()
		c.wake()
	}
}

// order merges a key range into the last level, and waits until that is done. Level 0 continues to be merged
// as usual. The caller must have called store.enter, and calls must not overlap.
func (c *compactor) order(ctx context.Context, from, to []byte, rewrite bool) error {
	outcome := make(chan error, 1)
	resume := c.pause() // a running job would use an older clock
	c.mu.Lock()
	c.planner.Order(c.viewLocked(), string(from), string(to), rewrite)
	c.outcome, c.retryAt = outcome, time.Time{}
	c.mu.Unlock()
	resume()
	select {
	case err := <-outcome:
		return err
	case <-ctx.Done():
	}
	defer c.pause()()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answerLocked(errCancelled)
	return <-outcome
}
