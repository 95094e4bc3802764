//go:build cgo

package sysmon

// #cgo LDFLAGS: -Wl,--wrap=pthread_create
// int arion_signal_monitor(int thread);
// int arion_monitor_is_slow(void);
import "C"

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// timeout limits each wait for the monitor. It normally responds within a millisecond, but a process under an emulator
// never finds it.
const timeout = 200 * time.Millisecond

// SlowDown makes the monitor wake at most about once a millisecond, and returns its thread ID. After an error, the
// monitor may keep its usual rate. No other thread is ever affected.
func SlowDown() (thread int, err error) {
	thread, err = findMonitor()
	if err != nil {
		return 0, err
	}
	result, err := C.arion_signal_monitor(C.int(thread))
	if result != 0 {
		return 0, fmt.Errorf("signal thread %d: %w", thread, err)
	}
	if !eventually(func() bool { return C.arion_monitor_is_slow() != 0 }) {
		return 0, fmt.Errorf("thread %d has not changed its timer slack", thread)
	}
	return thread, nil
}

func findMonitor() (int, error) {
	dir, err := os.Open("/proc/self/task")
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	threads, _ := dir.Readdirnames(2) // in the order of their creation
	if len(threads) < 2 {
		return 0, errors.New("the process has no second thread")
	}
	sleeps := func() bool {
		call, _ := os.ReadFile("/proc/self/task/" + threads[1] + "/syscall")
		return strings.HasPrefix(string(call), strconv.Itoa(syscall.SYS_NANOSLEEP)+" ")
	}
	if !eventually(sleeps) {
		return 0, fmt.Errorf("thread %s does not behave like Go's monitor", threads[1])
	}
	return strconv.Atoi(threads[1])
}

// eventually polls without sleeping, because the monitor waits on a futex instead while all goroutines are idle.
func eventually(condition func() bool) bool {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		if condition() {
			return true
		}
	}
	return condition()
}
