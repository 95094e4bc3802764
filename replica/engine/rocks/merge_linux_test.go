package rocks

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// nicestThread returns the highest niceness among the threads of the process.
func nicestThread() (niceness int) {
	niceness = -20
	threads, _ := os.ReadDir("/proc/self/task")
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if priority, err := unix.Getpriority(unix.PRIO_PROCESS, id); err == nil {
			niceness = max(niceness, 20-priority)
		}
	}
	return niceness
}

func TestPacedMergeHasALowerPriorityThatEndsWithIt(t *testing.T) {
	before := nicestThread()
	if before+pacedNiceness > 19 {
		t.Skip("the test runs with too low a priority itself")
	}
	c := DefaultConfig()
	c.CompactionBytesPerSec = 1 // the second merge never ends
	s := open(t, newOpener(t, c), t.TempDir())
	require.Eventually(t, func() bool {
		if s.Stats().Level0Files < 8 && (s.Apply(putsOf("k")) != nil || s.Flush() != nil) {
			return false
		}
		return nicestThread() == before+pacedNiceness
	}, time.Minute, time.Millisecond)
	require.NoError(t, s.Close())
	require.Eventually(t, func() bool { return nicestThread() == before }, time.Minute, time.Millisecond)
}
