// Package ports reserves loopback ports for tests, against each other and against other test processes.
package ports

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
)

// Ports given to servers lie below the ephemeral ones, which the kernel hands out
// to connections. Each rpc port brings a raft and a gossip port along, see
// config.RaftAddress.
const (
	firstPort = 21100
	lastPort  = 31999
)

var derived = [...]int{0, 10000, 20000}

// tried counts the ports that this process has looked at. The search goes on where it ended: a
// port that was just released may still be called by the other servers of its test.
var tried atomic.Int64

// Reserve returns the first of n consecutive rpc ports that are free together with those derived
// from them. They stay reserved until the test ends, also while nothing listens on them.
func Reserve(t testing.TB, n int) int {
	t.Helper()
	const span = lastPort - firstPort
	for range span / n {
		first := firstPort + (os.Getpid()*61+int(tried.Add(int64(n)))-n)%span
		if first+n <= lastPort && reserveAll(t, first, n) {
			return first
		}
	}
	t.Fatalf("no %d free ports", n)
	return 0
}

// Address reserves one port and returns it as host:port.
func Address(t testing.TB) string {
	t.Helper()
	return address(Reserve(t, 1))
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func reserveAll(t testing.TB, first, n int) bool {
	var locks []*os.File
	for p := first; p < first+n; p++ {
		for _, d := range derived {
			lock := reserve(p - d)
			locks = append(locks, lock)
			if lock == nil || !free(p-d) {
				closeAll(locks)
				return false
			}
		}
	}
	t.Cleanup(func() { closeAll(locks) })
	return true
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// reserve locks a file that stands for the port. The lock ends with the process.
func reserve(port int) *os.File {
	dir := filepath.Join(os.TempDir(), "arion-test-ports")
	if os.MkdirAll(dir, 0o777) != nil {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(dir, fmt.Sprint(port)), os.O_CREATE|os.O_RDWR, 0o666)
	if err != nil {
		return nil
	}
	if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		f.Close()
		return nil
	}
	return f
}

func free(port int) bool {
	l, err := net.Listen("tcp", address(port))
	if err != nil {
		return false
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", address(port))
	if err != nil {
		return false
	}
	u.Close()
	return true
}
