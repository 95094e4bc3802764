package cluster

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

func TestEndedServerHoldsNeitherPortNorDirectory(t *testing.T) {
	skip.IfShort(t)
	const name = "replica1"
	p := StartProcesses(t, ProcessOptions{Replicas: 1})
	requireReleased := func() {
		t.Helper()
		l, err := net.Listen("tcp", p.Addr(name))
		require.NoError(t, err)
		require.NoError(t, l.Close())
		lock, err := os.Open(filepath.Join(p.Dir, name, "LOCK"))
		require.NoError(t, err)
		defer lock.Close()
		require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
	}
	for range 2 {
		require.NoError(t, p.Kill(name))
		requireReleased()
		require.NoError(t, p.Restart(name))

		p.must("kill", name)
		requireReleased()
		require.NoError(t, p.Restart(name))

		// Killed by somebody else, who does not wait.
		require.NoError(t, p.Signal(name, syscall.SIGKILL))
		require.NoError(t, p.Restart(name))
	}
	p.must("stop")
	requireReleased()
}

func TestMetaServersStopLast(t *testing.T) {
	skip.IfShort(t)
	p := StartProcesses(t, ProcessOptions{Replicas: 1})
	p.must("stop")
	lastLogged := func(name string) time.Time {
		info, err := os.Stat(filepath.Join(p.Dir, name+".log"))
		require.NoError(t, err)
		return info.ModTime()
	}
	require.GreaterOrEqual(t, lastLogged("meta1"), lastLogged("replica1"))
}
