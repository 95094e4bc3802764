//go:build unix

package admission

import (
	"net"
	"sync"
	"syscall"
)

// filesFraction of the descriptors are for files, the log and the databases above all,
// and for connections that this process makes: it does not survive without them.
const filesFraction = 4

// Files is how many descriptors the process may have. Go has raised the limit to the
// highest that it may have, at its start.
var Files = sync.OnceValue(func() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 1 << 30
	}
	return int(min(limit.Cur, 1<<30))
})

// spareFile reports whether keeping nc leaves enough file descriptors for storage. It need not
// count open files: the kernel assigns the lowest free descriptor, so refusing connections above a
// threshold reserves the numbers from there on.
func spareFile(nc net.Conn, trusted bool) bool {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return true
	}
	kept := Files() / filesFraction
	if !trusted {
		kept += kept / 2 // the rest is for nodes and this machine
	}
	spare := true
	_ = raw.Control(func(fd uintptr) { spare = int(fd) < Files()-kept })
	return spare
}
