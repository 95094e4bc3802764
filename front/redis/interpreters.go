package redis

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/panics"
)

// interpreters limits the number of scripts that run concurrently, and therefore the number of threads they
// use. Tables are scheduled fairly, and a single table can never occupy all interpreters.
type interpreters struct {
	workers func() *overload.Workers[func()] // started when the first script runs
	closing sync.Mutex                       // serialises the scripts still pending after the workers have been closed
}

func interpretersPerTable() int { return min(max(runtime.GOMAXPROCS(0), 4), 16) }

func (in *interpreters) init() {
	in.workers = sync.OnceValue(func() *overload.Workers[func()] {
		return overload.NewWorkers(interpretersPerTable(), func(task func(), _ time.Time) { task() })
	})
}

// run waits for a free interpreter for the table, and then calls the given function. If the function has not
// started by the deadline, run returns false and guarantees that the function will never be called.
func (in *interpreters) run(table int32, deadline time.Time, scripts func()) bool {
	var claimed atomic.Bool
	var relay panics.Relay
	done := make(chan struct{})
	task := func() {
		if !claimed.Swap(true) {
			defer close(done)
			defer relay.Catch()
			scripts()
		}
	}
	// Redis clients do not retry, so mark the task as vital: a slow queue then does not reject it before the
	// deadline.
	switch err := in.workers().Add(table, task, overload.Ticket{Vital: true}, time.Now()); {
	case errors.Is(err, overload.ErrOverloaded):
		return false
	case err != nil:
		go func() {
			in.closing.Lock()
			defer in.closing.Unlock()
			task()
		}()
	}
	select {
	case <-done:
	case <-time.After(time.Until(deadline)):
		if !claimed.Swap(true) {
			return false
		}
		<-done
	}
	relay.Raise()
	return true
}

// close shuts the workers down without waiting for running scripts, which their limits will stop.
func (in *interpreters) close() { go in.workers().Close() }
