//go:build linux && !race

package socket

import (
	"syscall"
	"unsafe"
)

// maxRaw is up to how many bytes a call is made without telling Go's scheduler. Sockets
// do not block, so there is nothing for it to do; but told, it wakes its monitor thread,
// which polls, and gives the processor to another thread when a call takes 20 us.
const maxRaw = 64 << 10

func read(fd int, b []byte) (int, error)  { return call(syscall.SYS_READ, fd, b) }
func write(fd int, b []byte) (int, error) { return call(syscall.SYS_WRITE, fd, b) }

func call(trap uintptr, fd int, b []byte) (int, error) {
	var n uintptr
	var errno syscall.Errno
	if p := unsafe.Pointer(unsafe.SliceData(b)); len(b) <= maxRaw {
		n, _, errno = syscall.RawSyscall(trap, uintptr(fd), uintptr(p), uintptr(len(b)))
	} else {
		n, _, errno = syscall.Syscall(trap, uintptr(fd), uintptr(p), uintptr(len(b)))
	}
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
