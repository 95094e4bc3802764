package raft

import "syscall"

// yieldThread yields the CPU to other runnable threads. It returns immediately if there are none.
func yieldThread() {
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // a failure affects only performance
}
