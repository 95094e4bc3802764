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

// compactor is the part of a store that merges its tables. RocksDB starts no compaction by itself: an
// lsm.Planner chooses the jobs, and the workers of the Opener run them.
type compactor struct {
	s      *store
	device uint64 // of its directory, or 0 if that is not known
	// queued: the store waits for a worker. The mutex of workers guards it.
	queued bool

	// For Apply and Stats, which must not wait for the planner.
	level0    atomic.Int64 // tables in level 0, or 0 if they may pile up
	scenario  atomic.Int32
	running   atomic.Int64
	figures   atomic.Pointer[lsm.Figures]
	allotted  atomic.Pointer[allotment]
	written   atomic.Uint64 // bytes since the last tick
	quiet     atomic.Bool   // lsm.View.Quiet
	writtenAt time.Time     // of the maintainer alone
	// look says when to plan again although no table has changed.
	look atomic.Pointer[nextLook]

	mu      sync.Mutex
	ended   *sync.Cond // a job has
	planner lsm.Planner
	tables  []*lsm.Table
	jobs    map[*lsm.Job]context.CancelFunc
	begun   uint64 // jobs so far
	paused  int
	outcome chan<- error // of the order under way, if any
	retryAt time.Time    // no job starts before, since the last has failed
	backoff time.Duration
}

// nextLook is due as soon as one of its fields is reached.
type nextLook struct {
	at    time.Time
	clock uint32 // 0: never
	reads uint64
}

const (
	// lookInterval is the longest time between two plans, and readsPerLook the most reads.
	lookInterval = 10 * time.Minute
	readsPerLook = 16 << 10
	// The pause after a failed job doubles from the first to the last.
	firstBackoff, lastBackoff = time.Second, time.Minute
)

func (c *compactor) init(s *store) {
	c.s, c.ended, c.jobs = s, sync.NewCond(&c.mu), map[*lsm.Job]context.CancelFunc{}
	c.planner.TableBytes = s.opener.cfg.TableBytes
	c.figures.Store(new(lsm.Figures))
	c.look.Store(new(nextLook))
	c.allotted.Store(&allotment{jobs: float64(s.opener.cfg.Threads)})
	if st := new(syscall.Stat_t); syscall.Stat(s.dir, st) == nil {
		c.device = uint64(st.Dev) //nolint:unconvert // its type differs between systems
	}
}

// wake has a worker plan soon. It does not block.
func (c *compactor) wake() { c.s.opener.workers.add(c) }

// flushed is called by a thread of RocksDB for each new table of level 0.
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

// tick wakes the compactor if that is due, and returns its demand. The store must be entered.
func (c *compactor) tick(now time.Time) demand {
	d := demand{c.device, c.figures.Load().Pressure, c.level0.Load(), c.written.Swap(0)}
	if c.noteQuiet(now, d.written > 0) || c.due(now) {
		c.wake()
	}
	return d
}

// noteQuiet is called every tick, and reports whether writing has just been found to have stopped.
func (c *compactor) noteQuiet(now time.Time, written bool) bool {
	if written || c.writtenAt.IsZero() {
		c.writtenAt = now
	}
	after := c.s.opener.cfg.QuietAfter
	quiet := after > 0 && now.Sub(c.writtenAt) >= after
	return !c.quiet.Swap(quiet) && quiet
}

// due reports whether to plan again although no table has changed.
func (c *compactor) due(now time.Time) bool {
	look, state := c.look.Load(), C.arion_get_state(c.s.c)
	slowed := c.s.writeRate() > 0 // perhaps by pinned tables, whose release nothing announces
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
	if flush && c.s.take("flush", C.arion_flush(c.s.c, 1)) == nil { // a failure is the database's background error
		c.wake()
	}
	if j == nil {
		return
	}
	c.wake() // another one may run beside it
	written, err := c.s.merge(ctx, j)
	c.s.opener.compacted[j.Reason].Add(written)
	c.s.direct.merged()
	c.end(j, err)
	c.wake()
}

// viewLocked reads the present state of the database.
func (c *compactor) viewLocked() lsm.View {
	state := C.arion_get_state(c.s.c)
	c.tables = c.s.listTables(c.tables, uint64(state.reads))
	return lsm.View{
		Tables: c.tables, Clock: uint32(state.durable_clock), Owned: key.Slots{From: uint32(state.from_slot), To: uint32(state.to_slot)},
		Reads: uint64(state.reads), Quiet: c.quiet.Load(), Scenario: setting.Scenario(c.scenario.Load()), Now: time.Now(),
		HeldBytes: c.s.heldBytes(c.tables),
	}
}

// begin returns the job that is due, or nil, and renews the figures. flush says that records have expired
// which no job may drop before the next flush; see clock.h.
func (c *compactor) begin(cancel context.CancelFunc) (j *lsm.Job, flush bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.viewLocked()
	defer c.publishLocked(v)
	if c.paused > 0 || v.Now.Before(c.retryAt) {
		return nil, false
	}
	// RocksDB would run a job after an error that has stopped its own.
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
	look := &nextLook{at: v.Now.Add(lookInterval), clock: f.ExpiresAt, reads: v.Reads + readsPerLook}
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

// answerLocked ends the order, if there is one.
func (c *compactor) answerLocked(err error) {
	if c.outcome != nil {
		c.planner.Withdraw()
		c.outcome <- err
		c.outcome = nil
	}
}

// pause cancels the running jobs, waits for their end, and starts none until resume is called.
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

// order has a range of keys merged into the last level, and waits for that. Level 0 is merged as usual
// meanwhile. The store must be entered, and orders must come one at a time.
func (c *compactor) order(ctx context.Context, from, to []byte, rewrite bool) error {
	outcome := make(chan error, 1)
	resume := c.pause() // a running job goes by an older clock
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
