package bench

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// syncData makes a file's content durable without its times.
func syncData(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }

// ProcessCPU is the processor time that a process has used, or 0 if it has ended. It reads the process's clock,
// because /proc counts in steps of 10 ms, which is too coarse for a short run.
func ProcessCPU(pid int) time.Duration {
	if pid <= 0 { // such numbers would name other clocks
		return 0
	}
	const scheduledTime = 2
	clock := ^int32(pid)<<3 | scheduledTime // as clock_getcpuclockid(3) computes it
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano())
}
