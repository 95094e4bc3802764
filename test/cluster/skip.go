package cluster

import "time"

// Skip advances the running time and the wall clock of every server in a World, without running their timers. It costs
// nothing, whereas servers that live through the same time in ticks take minutes of processor time for each day. The
// clocks of clients, and timeouts that use the simulation's shared clock, are not affected.
func (c *Cluster) Skip(d time.Duration) {
	for _, name := range c.Names() {
		clock := &c.machine(name).clock
		clock.mu.Lock()
		clock.gained += d
		clock.mu.Unlock()
	}
}
