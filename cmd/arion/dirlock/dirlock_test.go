package dirlock

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSecondHolderIsRefused(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "dir")
	first, err := Acquire(dir)
	require.NoError(t, err)

	_, err = Acquire(dir)
	require.ErrorContains(t, err, dir+" is in use by process "+strconv.Itoa(os.Getpid()))

	first.Release()
	first.Release()
	second, err := Acquire(dir)
	require.NoError(t, err)
	second.Release()
}

func TestKilledHolderIsWaitedFor(t *testing.T) {
	require.False(t, ending(strconv.Itoa(os.Getpid())))
	require.False(t, ending("(unknown)"))
	cmd := exec.Command("sleep", "60")
	require.NoError(t, cmd.Start())
	pid := strconv.Itoa(cmd.Process.Pid)
	require.False(t, ending(pid))
	require.NoError(t, cmd.Process.Kill())
	require.Eventually(t, func() bool { return ending(pid) }, time.Minute, time.Millisecond, "a zombie holds nothing for long")
	require.Error(t, cmd.Wait())
	require.True(t, ending(pid))
}

// holdAs locks a new directory, with a lock file that names another process.
func holdAs(t *testing.T, pid string) (string, *Lock) {
	dir := t.TempDir()
	held, err := Acquire(dir)
	require.NoError(t, err)
	t.Cleanup(held.Release)
	require.NoError(t, os.WriteFile(filepath.Join(dir, FileName), []byte(pid), 0o644))
	return dir, held
}

// noProcess is above the highest id that Linux gives.
const noProcess = "99999999"

func TestRestartWaitsForTheLockOfAProcessThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, held := holdAs(t, noProcess)
		file := held.file
		time.AfterFunc(endWait-time.Second, func() { file.Close() })
		next, err := Acquire(dir)
		require.NoError(t, err)
		defer next.Release()
		require.Equal(t, strconv.Itoa(os.Getpid()), holder(filepath.Join(dir, FileName)), "no digit of the longer id is left")
	})
}

// The holder may be in another container, or be an offline command, which writes no id.
func TestLockIsNeverTakenAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for pid, wait := range map[string]time.Duration{noProcess: endWait, "": 0} {
			dir, _ := holdAs(t, pid)
			start := time.Now()
			_, err := Acquire(dir)
			require.ErrorContains(t, err, "is in use")
			require.Equal(t, wait, time.Since(start))
			require.Equal(t, cmp.Or(pid, "(unknown)"), holder(filepath.Join(dir, FileName)))
		}
	})
}
