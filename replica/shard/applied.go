package shard

import "sync/atomic"

// applied broadcasts that the state machine has stored another run. The first waiter creates the
// channel, so without waiters a broadcast costs one atomic load.
type applied struct{ waiting atomic.Pointer[chan struct{}] }

// next returns a channel that the next call of tell closes.
func (a *applied) next() <-chan struct{} {
	for {
		if c := a.waiting.Load(); c != nil {
			return *c
		}
		c := make(chan struct{})
		if a.waiting.CompareAndSwap(nil, &c) {
			return c
		}
	}
}

func (a *applied) tell() {
	if a.waiting.Load() == nil {
		return
	}
	if c := a.waiting.Swap(nil); c != nil {
		close(*c)
	}
}

// Applied returns a channel that is closed when the next run of entries becomes visible to reads.
// To avoid missing a wakeup, get the channel first and check the awaited condition afterwards.
func (p *Shard) Applied() <-chan struct{} { return p.machine.told.next() }
