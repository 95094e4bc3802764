package load

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// RepeatOnTime is Repeat with a timer of the kernel. Go's timers wake an idle process up to a millisecond late,
// which would count as the server's latency. The end of the context is noticed when the next call is due.
func (c *Caller) RepeatOnTime(call func(n int) error) error {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("create a timer: %w", err)
	}
	timer := os.NewFile(uintptr(fd), "timer")
	defer timer.Close()
	var errTimer error
	c.sleep = func(ctx context.Context, d time.Duration) bool {
		errTimer = unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
		if errTimer == nil {
			var expirations [8]byte
			_, errTimer = timer.Read(expirations[:])
		}
		return errTimer == nil && ctx.Err() == nil
	}
	err = c.Repeat(call)
	return cmp.Or(err, errTimer)
}
