// Package spareproc keeps Go's spare processor out of use while short requests saturate a server that has one CPU.
//
// A server has two Go processors for each CPU, so that a sync or a long scan does not stop it. If short requests keep
// both busy, the kernel runs their threads in turns of several milliseconds, and the requests in the queue of the
// paused thread wait as long. A goroutine, the sleeper, therefore occupies the spare processor, and sleeps without
// notifying Go's scheduler. It leaves as soon as a sync begins, or the other processor stops finishing requests.
//
// No gain has been measured with several CPUs.
package spareproc

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	// checkEvery is the number of requests after which their rate is examined.
	checkEvery = 32
	// perRequest is the average interval below which requests count as short and frequent.
	perRequest = 100 * time.Microsecond
	// yieldEvery is the number of requests after which a thread yields to a sync that may have finished.
	yieldEvery = 16
	// nap is how long the sleeper sleeps before it checks the progress of the other processor.
	nap = 2 * time.Millisecond
	// maxPause limits the pause after the sleeper has found that the spare processor was needed.
	maxPause = time.Second
)

var current *spare // nil unless enabled

// Enable turns the sleeper on, if the system supports it. Call it before the server starts, and only if the process has
// one CPU and two Go processors.
func Enable() {
	if supported {
		born := time.Now()
		current = &spare{now: func() time.Duration { return time.Since(born) }, sleep: sleep}
	}
}

// Served is called before each read from a connection, when the previous requests have been handled.
func Served() {
	if current != nil {
		current.served()
	}
}

// Sync runs a system call that is known to block, and makes the spare processor available meanwhile.
func Sync(call func() error) error {
	if current == nil {
		return call()
	}
	return current.sync(call)
}

// spare is the state of the spare processor. Its times are those of now, in nanoseconds.
type spare struct {
	now   func() time.Duration
	sleep func(zero *atomic.Int32, d time.Duration) (timedOut bool)

	requests atomic.Int64
	checked  atomic.Int64 // the time of the last check of the rate
	frequent atomic.Bool  // the result of that check
	syncs    atomic.Int32 // the number of syncs in progress
	occupied atomic.Bool

	resume atomic.Int64  // the time at which the pause ends
	pause  time.Duration // accessed only by the sleeper
}

func areFrequent(requests int64, elapsed time.Duration) bool {
	return time.Duration(requests)*perRequest >= elapsed
}

func (s *spare) served() {
	n := s.requests.Add(1)
	// A thread whose sync has finished would otherwise wait for the end of this thread's time slice.
	if n%yieldEvery == 0 && s.syncs.Load() > 0 && s.frequent.Load() {
		yield()
	}
	if n%checkEvery == 0 {
		now := int64(s.now())
		elapsed := time.Duration(now - s.checked.Swap(now))
		s.frequent.Store(areFrequent(checkEvery, elapsed) && now >= s.resume.Load())
		s.engage()
	}
}

func (s *spare) sync(call func() error) error {
	s.syncs.Add(1)
	if s.occupied.Load() {
		wake(&s.syncs)
	}
	err := call()
	s.syncs.Add(-1)
	s.engage()
	return err
}

func (s *spare) engage() {
	if s.frequent.Load() && s.syncs.Load() == 0 && s.occupied.CompareAndSwap(false, true) {
		go s.occupy()
	}
}

// occupy holds a Go processor until it is needed. The pause before the next attempt doubles each time that requests
// have stalled, and shrinks while they make progress.
func (s *spare) occupy() {
	defer s.occupied.Store(false)
	for s.syncs.Load() == 0 {
		runtime.Gosched() // lets the goroutines and timers of this processor run first
		before, began := s.requests.Load(), s.now()
		if !s.sleep(&s.syncs, nap) {
			continue
		}
		if now := s.now(); !areFrequent(s.requests.Load()-before, now-began) {
			s.pause = min(2*s.pause+perRequest, maxPause)
			s.resume.Store(int64(now + s.pause))
			s.frequent.Store(false)
			return
		}
		s.pause = s.pause * 7 / 8
	}
}
