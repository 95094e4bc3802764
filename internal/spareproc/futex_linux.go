package spareproc

import (
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const supported = true

// These operations of futex(2) are private to the process.
const futexWait, futexWake = 128, 129

// sleep blocks its thread for d, unless the word is not 0 or wake is called. The goroutine keeps its Go processor. The
// signal with which the garbage collector stops goroutines also ends the sleep.
func sleep(word *atomic.Int32, d time.Duration) (timedOut bool) {
	timeout := syscall.NsecToTimespec(int64(d))
	_, _, errno := syscall.RawSyscall6(syscall.SYS_FUTEX,
		uintptr(unsafe.Pointer(word)), futexWait, 0, uintptr(unsafe.Pointer(&timeout)), 0, 0)
	return errno != syscall.EINTR && errno != syscall.EAGAIN && errno != 0 // any other failure must not cause a busy loop
}

func wake(word *atomic.Int32) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_FUTEX, uintptr(unsafe.Pointer(word)), futexWake, 1) // the sleep ends anyway
}

func yield() {
	_, _, _ = syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // always succeeds
}
