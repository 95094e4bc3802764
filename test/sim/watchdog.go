package sim

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

var standstillFlag = flag.Duration("sim.standstill", 2*time.Minute, "real time for which virtual time may stand still")

// A watchdog ends the process if virtual time stands still. It does when a goroutine spins, or
// waits for a mutex whose holder waits for time to pass.
type watchdog struct {
	fed  atomic.Bool
	done chan struct{}
}

// startWatchdog must be called outside of virtual time.
func startWatchdog() *watchdog {
	w := &watchdog{done: make(chan struct{})}
	go func() {
		for {
			select {
			case <-w.done:
				return
			case <-time.After(*standstillFlag):
			}
			if !w.fed.Swap(false) {
				fmt.Println(busyGoroutines())
				panic("virtual time stands still")
			}
		}
	}()
	return w
}

func (w *watchdog) stop() { close(w.done) }

// feed runs in virtual time.
func (w *watchdog) feed(ctx context.Context) {
	for sleep(ctx, time.Second) {
		w.fed.Store(true)
	}
}

// busyGoroutines returns the stacks of those that keep virtual time from passing, and then all others.
func busyGoroutines() string {
	dump := make([]byte, 64<<20)
	var busy, others []string
	for stack := range strings.SplitSeq(string(dump[:runtime.Stack(dump, true)]), "\n\n") {
		if strings.Contains(stack, "synctest bubble") && !strings.Contains(stack, "(durable)") {
			busy = append(busy, stack)
		} else {
			others = append(others, stack)
		}
	}
	return strings.Join(slices.Concat([]string{"busy:"}, busy, []string{"waiting:"}, others), "\n\n")
}
