//go:build cgo

package sysmon

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// slowDown repeats SlowDown, which gives up if an overloaded machine does not run the monitor in time.
func slowDown(t *testing.T) (thread int) {
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		var err error
		thread, err = SlowDown()
		assert.NoError(t, err)
	}, time.Minute, time.Millisecond)
	return thread
}

// The monitor prints the scheduler's trace, so no other thread of the child process writes as much.
func TestSlowedThreadIsTheMonitor(t *testing.T) {
	const trace = "schedtrace=1"
	if os.Getenv("GODEBUG") != trace {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG="+trace)
		out, err := child.Output()
		require.NoError(t, err, "%s", out)
		return
	}
	path := fmt.Sprintf("/proc/self/task/%d/io", slowDown(t))
	hundredsOfWrites := regexp.MustCompile(`syscw: \d{3}`)
	require.Eventually(t, func() bool {
		counters, err := os.ReadFile(path)
		return err == nil && hundredsOfWrites.Match(counters)
	}, time.Minute, time.Millisecond)
}

// While goroutines block in system calls, the monitor starts threads for their Go processors.
func TestOtherThreadsKeepTheirSlack(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	slack := func() int {
		ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		assert.NoError(t, err)
		return ns
	}
	usual := slack()
	slowDown(t)

	var pipe [2]int
	require.NoError(t, unix.Pipe(pipe[:]))
	var started, ended sync.WaitGroup
	for range 50 {
		started.Add(1)
		ended.Go(func() {
			assert.Equal(t, usual, slack())
			started.Done()
			_, _ = unix.Read(pipe[0], make([]byte, 1)) // returns when the pipe is closed
		})
	}
	started.Wait()
	require.NoError(t, unix.Close(pipe[1]))
	ended.Wait()
	require.NoError(t, unix.Close(pipe[0]))
}
