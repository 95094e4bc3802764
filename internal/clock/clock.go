// Package clock is what a node takes for the time of day.
//
// A wall clock can be wrong by an hour or by ten years, and it can leap. One such
// clock must not decide which records have expired. The leading meta server
// therefore compares the clocks of all nodes (Board) and tells each where the median
// is. From there a node goes on by its running time, which does not leap, and goes by
// its own wall clock only as long as that is within Tolerance.
//
// If all clocks leap together, no comparison tells. So a node votes with the time it
// has held until now, moved towards its wall clock by no more than a tenth of the
// time that passed. The cluster's time then drifts after a leap instead of taking it.
//
// Why, and what else was thought of: docs/design/0010-clocks.md.
//
// # Terms
//
// Running time is a process's monotonic clock. The scale is the running time of the meta leader,
// identified by a random number. Each node estimates the current value of the scale from its round
// trips, and expresses its clock as an offset from it. Offsets stay nearly constant, so the Board
// can compare readings that were taken at different moments. The held time is the last median that
// a node accepted, advanced by its running time.
package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env"
)

const (
	// Tolerance is how far from the cluster's time a node may be by its own clock.
	Tolerance = 500 * time.Millisecond
	// Enough is the smallest number of clocks in which a single wrong one is outvoted.
	Enough = 3
	// pace limits how fast the cluster's time follows the wall clocks: it gains or loses at most
	// 1/pace of the elapsed time. A record with a TTL of ten minutes thus lives at least nine.
	pace = 10
	// leap is a difference too large to be drift. A leap of the cluster's time is accepted only
	// after it has been reported for leapFor, because a meta server that has just resumed from
	// suspension gives wrong answers until the nodes have voted again.
	leap    = time.Second
	leapFor = 3 * time.Second
	// Interval is how often a node compares its clock. For the first hurryFor after its start it
	// asks every hurry until it has a median, so as to know the time before it stamps any write.
	Interval = time.Second
	hurry    = 100 * time.Millisecond
	hurryFor = 10 * time.Second
	// driftShare is the assumed drift between two monotonic clocks: 1 ms per second.
	driftShare = 1000
)

// Options of New. All may be left out.
type Options struct {
	Log *logrus.Entry
	// Env supplies the running time.
	Env env.Env
	// Skew is added to the wall clock, in tests only.
	Skew   func() time.Duration
	now    func() time.Time     // running time
	uptime func() time.Duration // of the machine
}

// Clock is the clock of one node; safe for concurrent use. The zero Clock is the wall
// clock and does not learn.
type Clock struct {
	o    Options
	born time.Time
	held atomic.Pointer[moment] // the cluster's time; nil: not known
	// seen is the last median that was not accepted. It only serves to report the difference
	// between two clocks that disagree.
	seen atomic.Pointer[moment]

	mu          sync.Mutex
	scale       int64         // names the running time of the leading meta server; see arion.ClockReading
	onScale     moment        // where this node is on it
	uncertainty time.Duration // by how much onScale may be wrong
	unconfirmed *moment       // a time that was told and is a leap from held
	sure        bool          // held goes back to Enough clocks
	told        bool          // that the wall clock is off
	sleep       sleep
}

// moment is what some clock showed, in microseconds, at an instant of running time.
type moment struct {
	at time.Time
	us int64
}

// on is what that clock shows at now.
func (m *moment) on(now time.Time) int64 { return m.us + now.Sub(m.at).Microseconds() }

// New makes a clock.
func New(o Options) *Clock {
	if o.uptime == nil {
		o.uptime = machineUptime
	}
	c := &Clock{o: o, sleep: sleep{uptime: o.uptime}}
	c.born = c.running()
	c.sleep.slept(c.running)
	return c
}

func (c *Clock) running() time.Time {
	if c.o.now != nil {
		return c.o.now()
	}
	return c.o.Env.Now()
}

func (c *Clock) wall(now time.Time) int64 {
	if c.o.Skew != nil {
		return now.UnixMicro() + c.o.Skew().Microseconds()
	}
	return now.UnixMicro()
}

// Now is the time of day. It has no monotonic reading: for spans use time.Now.
//
// It can step backwards, by a correction of the median or when the wall clock leaves Tolerance.
func (c *Clock) Now() time.Time { return time.UnixMicro(c.micro(c.running())) }

// UnixMS converts a result of time.Now to the cluster's time, in Unix milliseconds. It takes no
// lock, and saves a caller that already has the time from reading the clock again.
func (c *Clock) UnixMS(now time.Time) uint64 {
	return uint64(max(0, c.micro(c.o.Env.Running(now))/1000))
}

// micro returns the wall clock if it is within Tolerance of the held time, or if none is held, and
// otherwise the held time. The test is made at each call, so a jump of the wall clock is ignored
// immediately and not only after the next comparison.
func (c *Clock) micro(now time.Time) int64 {
	wall, held := c.wall(now), c.held.Load()
	if held == nil {
		return wall
	}
	if median := held.on(now); near(wall, median, Tolerance) != wall {
		return median
	}
	return wall
}

// near clamps us to within d of middle. It returns us unchanged exactly if the two are at most d
// apart, which callers use as a test.
func near(us, middle int64, d time.Duration) int64 {
	return min(max(us, middle-d.Microseconds()), middle+d.Microseconds())
}

// Known reports whether the clocks of the cluster have been compared.
func (c *Clock) Known() bool { return c.held.Load() != nil }

// Pause is the time until the next comparison.
func (c *Clock) Pause() time.Duration {
	if !c.Known() && c.running().Sub(c.born) < hurryFor {
		return hurry
	}
	return Interval
}

// Off is how far the wall clock is ahead of the cluster's time, or of the earliest of
// two clocks; false while none were compared.
func (c *Clock) Off() (time.Duration, bool) {
	held := c.held.Load()
	if held == nil {
		held = c.seen.Load()
	}
	if held == nil {
		return 0, false
	}
	now := c.running()
	return time.Duration(c.wall(now)-held.on(now)) * time.Microsecond, true
}

// Reading returns this node's vote, to be sent to the meta leader. The first one is empty, since a
// node can express its clock only after an answer has given it the scale.
func (c *Clock) Reading() *arion.ClockReading {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wakeLocked()
	now := c.running()
	if c.scale == 0 {
		return arion.NewClockReading()
	}
	scale := c.onScale.on(now)
	return &arion.ClockReading{Scale: c.scale, WallUs: c.wall(now) - scale, HeldUs: c.vote(now) - scale}
}

// vote is this node's input to the median: the held time, moved towards the wall clock by at most
// 1/pace of the time since it was accepted.
func (c *Clock) vote(now time.Time) int64 {
	wall, held := c.wall(now), c.held.Load()
	if held == nil {
		return wall
	}
	return near(wall, held.on(now), now.Sub(held.at)/pace)
}

// wakeLocked advances the held time and the scale by the time that the machine was suspended. The
// monotonic clock stands still meanwhile, so a correct wall clock would seem to have jumped.
func (c *Clock) wakeLocked() {
	slept := c.sleep.slept(c.running).Microseconds()
	if slept == 0 {
		return
	}
	c.onScale.us += slept
	if held := c.held.Load(); held != nil {
		c.held.Store(&moment{held.at, held.us + slept})
	}
}

// Learn processes the meta leader's answer, which may be nil, to a request sent at sent. Call it as
// soon as the answer arrives, since any delay counts as time on the network. Both directions are
// assumed to take equally long.
func (c *Clock) Learn(sent time.Time, a *arion.ClockAnswer) {
	if a == nil || a.Scale == 0 {
		return
	}
	now := c.running()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.measureLocked(c.o.Env.Running(sent), now, a)
	told := &moment{now, c.onScale.on(now) + a.TimeUs}
	switch enough := a.Clocks >= Enough; {
	case a.Clocks < 2: // perhaps its own
	case (enough || c.plausible(told)) && c.believeLocked(told):
		c.sure = c.sure || enough
		c.held.Store(told)
	default: // what was held goes on
		c.seen.Store(told)
	}
	c.tellLocked()
}

// plausible decides whether to accept a median of only two clocks. It must agree with this node's
// wall clock or with the time already held. Two clocks cannot outvote each other, but having agreed
// once they can notice a later jump.
func (c *Clock) plausible(told *moment) bool {
	held, wall := c.held.Load(), c.wall(told.at)
	return near(wall, told.us, Tolerance) == wall || held != nil && told.agrees(held)
}

// measureLocked updates the estimate of the scale from one round trip. The error is at most half of
// the time spent on the network. A more precise earlier sample is kept until possible drift has
// used up its advantage.
func (c *Clock) measureLocked(sent, now time.Time, a *arion.ClockAnswer) {
	uncertainty := max(0, now.Sub(sent)-time.Duration(a.TookUs)*time.Microsecond) / 2
	if a.Scale == c.scale && uncertainty > c.uncertainty+now.Sub(c.onScale.at)/driftShare {
		return
	}
	c.scale, c.uncertainty, c.onScale = a.Scale, uncertainty, moment{now, a.AtUs + uncertainty.Microseconds()}
}

// believeLocked tells whether to go by a time that was told.
//
// Once the held time rests on Enough clocks, a jump is accepted only after it has been reported
// consistently for leapFor.
func (c *Clock) believeLocked(told *moment) bool {
	held := c.held.Load()
	switch {
	case held == nil || !c.sure || told.agrees(held):
	case !told.agrees(c.unconfirmed):
		c.unconfirmed = told
		return false
	case told.at.Sub(c.unconfirmed.at) < leapFor:
		return false
	}
	c.unconfirmed = nil
	return true
}

// agrees reports whether no leap lies between two clocks.
func (m *moment) agrees(o *moment) bool {
	return o != nil && near(m.us, o.on(m.at), leap) == m.us
}

// tellLocked logs once when the wall clock goes wrong, and when it is right again.
//
// The two thresholds differ so that a clock that hovers around Tolerance does not fill the log.
func (c *Clock) tellLocked() {
	off, known := c.Off()
	if !known || c.o.Log == nil {
		return
	}
	log := c.o.Log.WithField("ahead", off.Round(time.Millisecond).String())
	switch {
	case !c.told && off.Abs() > Tolerance:
		c.told = true
		text := "this node's clock differs from the other nodes' clocks and is being ignored; check its time synchronisation"
		if !c.Known() {
			text = "two nodes' clocks differ and there is no majority to decide which is correct; records may expire early " +
				"or late; check time synchronisation"
		}
		log.Warn(text)
	case c.told && off.Abs() < Tolerance/2:
		c.told = false
		log.Info("this node's clock is back in sync with the cluster")
	}
}
