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

// interpreters bounds the scripts that run at once, and so their threads. Tables take turns, and one of them never
// has all interpreters.
type interpreters struct {
	workers func() *overload.Workers[func()] // started for the first script
	closing sync.Mutex                       // takes their place for the commands that are under way when the front closes
}

func interpretersPerTable() int { return min(max(runtime.GOMAXPROCS(0), 4), 16) }

func (in *interpreters) init() {
	in.workers = sync.OnceValue(func() *overload.Workers[func()] {
		return overload.NewWorkers(interpretersPerTable(), func(task func(), _ time.Time) { task() })
	})
}

// run waits for a table's turn and runs scripts. It reports false if they have not begun by the deadline, and never will.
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
	// Redis's clients do not try again, so a slow queue rejects nothing before the deadline.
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

// close does not wait for the scripts that run, which end by their limits.
func (in *interpreters) close() { go in.workers().Close() }
