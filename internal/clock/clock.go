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
)

const (
	// Tolerance is how far from the cluster's time a node may be by its own clock.
	Tolerance = 500 * time.Millisecond
	// Enough clocks have a median that one wrong clock cannot be.
	Enough = 3
	// pace is the share of the running time, one in so many, by which the cluster's
	// time may be slower or faster: what has ten minutes to live gets nine at least.
	pace = 10
	// leap is a difference that no drift explains. A leap of the cluster's time must
	// be told for as long as leapFor before it is believed: the answers of a meta
	// server that has just woken up are wrong for a moment.
	leap    = time.Second
	leapFor = 3 * time.Second
	// Interval is how often a node compares its clock. Until it has heard of the median
	// it asks more often, for a while: it must know before it leads anything.
	Interval = time.Second
	hurry    = 100 * time.Millisecond
	hurryFor = 10 * time.Second
	// A measured place on the scale gets vaguer by one part in so many.
	driftShare = 1000
)

// Options of New. All may be left out.
type Options struct {
	Log *logrus.Entry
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
	// seen is what was told last where it is not held.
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
	return time.Now()
}

func (c *Clock) wall(now time.Time) int64 {
	if c.o.Skew != nil {
		return now.UnixMicro() + c.o.Skew().Microseconds()
	}
	return now.UnixMicro()
}

// Now is the time of day. It has no monotonic reading: for spans use time.Now.
func (c *Clock) Now() time.Time { return time.UnixMicro(c.micro(c.running())) }

// UnixMS is the time of day at an instant that time.Now gave.
func (c *Clock) UnixMS(now time.Time) uint64 { return uint64(max(0, c.micro(now)/1000)) }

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

// Reading is what the next request to the leading meta server tells of this clock.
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

// wakeLocked makes up for the sleep of the machine, during which running time stands.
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

// Learn takes the answer to the request that was sent at sent. The way there and back
// counts as equally long; an answer that took long says little and is passed over as
// long as an earlier one says more.
func (c *Clock) Learn(sent time.Time, a *arion.ClockAnswer) {
	if a == nil || a.Scale == 0 {
		return
	}
	now := c.running()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.measureLocked(sent, now, a)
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

// plausible judges the time of too few clocks: two that agree are taken to be right, so
// that a leap is noticed afterwards. If they differ, each node goes by its own.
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
func (c *Clock) tellLocked() {
	off, known := c.Off()
	if !known || c.o.Log == nil {
		return
	}
	log := c.o.Log.WithField("ahead", off.Round(time.Millisecond).String())
	switch {
	case !c.told && off.Abs() > Tolerance:
		c.told = true
		text := "the clock of this node differs from the others and is not followed: look at its time synchronisation"
		if !c.Known() {
			text = "two clocks differ and nobody can tell which is right: records may expire early or late; look at the time synchronisation"
		}
		log.Warn(text)
	case c.told && off.Abs() < Tolerance/2:
		c.told = false
		log.Info("the clock of this node is right again")
	}
}
