package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/memnet"
)

// machine is the simulated hardware of one server. It outlives the server's restarts.
type machine struct {
	host   *memnet.Host
	clock  driftingClock
	random *source
	// disks has that of the node's directory first, and none with Options.RealFiles. node.mu guards it.
	disks []*memdisk.Disk

	powerFuse, killFuse atomic.Int64 // see PowerOffAfter
}

func (w *World) newMachine(name string) *machine {
	return &machine{host: w.Host(name), random: w.source(name)}
}

// env returns the real environment if m is nil.
func (m *machine) env() env.Env {
	if m == nil {
		return env.Env{}
	}
	return env.Env{Network: m.host, Clock: &m.clock, Random: m.random}
}

func (c *Cluster) machine(name string) *machine {
	m := c.node(name).machine
	if m == nil {
		panic("cluster: " + name + " has no simulated machine; start the cluster in a World")
	}
	return m
}

// SetDrift makes the clocks of a server in a World run fast by a share, or slow if it is negative:
// 0.01 gains a second in a hundred. It must be above -1.
func (c *Cluster) SetDrift(name string, share float64) { c.machine(name).clock.setDrift(share) }

// driftingClock implements env.Clock. The zero value is a correct clock.
type driftingClock struct {
	mu     sync.Mutex
	drift  float64
	since  time.Time     // when drift was set
	gained time.Duration // until then
	offset time.Duration
}

func (c *driftingClock) Running(now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Add(c.gainedAt(now))
}

func (c *driftingClock) gainedAt(now time.Time) time.Duration {
	if c.drift == 0 {
		return c.gained
	}
	return c.gained + time.Duration(c.drift*float64(now.Sub(c.since)))
}

func (c *driftingClock) Span(d time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(float64(d) / (1 + c.drift))
}

func (c *driftingClock) WallOffset() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.offset
}

func (c *driftingClock) setDrift(share float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.gained, c.since, c.drift = c.gainedAt(now), now, share
}

// setAhead makes the wall clock jump, so that it is ahead of the true time by d.
func (c *driftingClock) setAhead(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset = d - c.gainedAt(time.Now())
}
