//go:build unix

package wheel

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// BenchmarkDeadline compares the processor time of one call's deadline on the wheel and on a runtime timer.
// Each step disarms the oldest of the calls in flight and arms it again, and the goroutine waits for another
// after every round, as a client does for replies.
func BenchmarkDeadline(b *testing.B) {
	for _, inFlight := range []int{1, 512} {
		b.Run(fmt.Sprint("none/", inFlight), func(b *testing.B) { rounds(b, inFlight, func(int) {}) })
		b.Run(fmt.Sprint("wheel/", inFlight), func(b *testing.B) {
			w, timers := New(), make([]*probe, inFlight)
			defer w.Close()
			for i := range timers {
				timers[i] = newProbe(w)
			}
			now := w.Now() // callers have read the clock anyway
			rounds(b, inFlight, func(i int) {
				w.Disarm(&timers[i].Timer)
				w.Arm(&timers[i].Timer, now+Time(time.Minute))
			})
		})
		b.Run(fmt.Sprint("runtime/", inFlight), func(b *testing.B) {
			timers := make([]*time.Timer, inFlight)
			for i := range timers {
				timers[i] = time.AfterFunc(time.Minute, func() {})
				defer timers[i].Stop()
			}
			rounds(b, inFlight, func(i int) {
				timers[i].Stop()
				timers[i].Reset(time.Minute)
			})
		})
	}
}

func rounds(b *testing.B, inFlight int, step func(i int)) {
	requests, replies := make(chan struct{}), make(chan struct{})
	defer close(requests)
	go func() {
		for range requests {
			replies <- struct{}{}
		}
	}()
	before, n := processorTime(b), 0
	for ; b.Loop(); n++ {
		if step(n % inFlight); n%inFlight == inFlight-1 {
			requests <- struct{}{}
			<-replies
		}
	}
	b.ReportMetric(float64(processorTime(b)-before)/float64(n), "cpu-ns/op")
}

func processorTime(b *testing.B) int64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return u.Utime.Nano() + u.Stime.Nano()
}
