package raft

import "syscall"

// yieldThread lets the threads run that wait for this processor. It returns at once if there are none.
func yieldThread() {
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // a refusal costs only speed
}
