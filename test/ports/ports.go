// Package ports reserves loopback ports for tests, against each other and against other test processes.
package ports

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/arionkv/arion/test/skip"
)

// A server derives its raft and gossip ports from its rpc port; see config.RaftAddressOf.
const raftOffset, gossipOffset = 10000, 20000

// Fixtures is the first rpc port of the stored clusters in test/released. A data directory remembers its addresses,
// so these clusters cannot use whichever ports are free.
const Fixtures = 21080

// The rpc ports lie below the ephemeral ones, which the kernel hands out to connections. Together with the fixtures'
// ports they span raftOffset, so that the ports derived from one rpc port never belong to another.
const (
	firstPort = Fixtures + 20
	endPort   = Fixtures + raftOffset
)

// tried counts the ports that this process has looked at. The search goes on where it ended: a
// port that was just released may still be called by the other servers of its test.
var tried atomic.Int64

// Hold returns the first of n consecutive rpc ports that are free together with those derived from them. They stay
// reserved until release is called or the process ends, also while nothing listens on them.
func Hold(n int) (first int, release func(), err error) {
	const span = endPort - firstPort
	for range span / n {
		first = firstPort + (os.Getpid()*61+int(tried.Add(int64(n)))-n)%span
		if first+n > endPort {
			continue
		}
		release, err = holdRange(first, n)
		if err == nil {
			return first, release, nil
		}
	}
	return 0, nil, fmt.Errorf("found no %d consecutive free ports: %w", n, err)
}

// Reserve holds n consecutive rpc ports until the test ends, and returns the first.
func Reserve(t testing.TB, n int) int {
	t.Helper()
	first, release, err := Hold(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return first
}

// Address reserves one port and returns it as host:port.
func Address(t testing.TB) string {
	t.Helper()
	return address(Reserve(t, 1))
}

// ReserveFixtures waits until no other test uses the ports of the fixtures, and reserves n of them until the test
// ends. It skips the test if another program listens on one of them.
func ReserveFixtures(t testing.TB, n int) {
	t.Helper()
	const interval, timeout = 100 * time.Millisecond, 20 * time.Minute
	deadline := time.Now().Add(timeout)
	held, err := lock(Fixtures)
	for err != nil && time.Now().Before(deadline) {
		time.Sleep(interval)
		held, err = lock(Fixtures)
	}
	if err != nil {
		t.Fatalf("timed out waiting for the ports of the fixtures: %v", err)
	}
	t.Cleanup(func() { closeAll(held) })
	for port := Fixtures; port < Fixtures+n; port++ {
		err = checkFree(port)
		if err != nil {
			skip.Missing(t, fmt.Sprintf("the ports of the fixtures, one of which another program uses (%v)", err))
		}
	}
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func holdRange(first, n int) (release func(), err error) {
	var locks []io.Closer
	release = func() { closeAll(locks...) }
	for port := first; port < first+n; port++ {
		held, err := lock(port)
		if err == nil {
			locks = append(locks, held)
			err = checkFree(port)
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

func closeAll(sockets ...io.Closer) {
	for _, socket := range sockets {
		_ = socket.Close() // nothing was written
	}
}

// lock reserves an rpc port by binding UDP on its raft port, where servers use only TCP. Unlike a lock file, a socket
// excludes exactly the processes that share the network, whatever their user and temporary directory.
func lock(port int) (io.Closer, error) { return net.ListenPacket("udp", address(port-raftOffset)) }

// checkFree returns an error if a server could not listen on an rpc port or on the ports derived from it.
func checkFree(port int) error {
	for _, offset := range []int{0, raftOffset, gossipOffset} {
		listener, err := net.Listen("tcp", address(port-offset))
		if err != nil {
			return err
		}
		closeAll(listener)
	}
	// Some tests use the rpc port itself for gossip or for a name server.
	for _, offset := range []int{0, gossipOffset} {
		socket, err := net.ListenPacket("udp", address(port-offset))
		if err != nil {
			return err
		}
		closeAll(socket)
	}
	return nil
}
