// Package sysmon makes the monitor thread of Go's runtime wake less often.
//
// The monitor takes a Go processor away from a goroutine that is in a system call or in C. Each time that succeeds, it
// returns to its highest rate, which is about 4,000 wake-ups a second on a busy server. Nearly all calls into RocksDB
// are short, so those handoffs gain nothing. On a saturated machine, however, each wake-up preempts a thread, and the
// goroutines queued behind that thread wait. A put passes through several goroutines, and suffers most.
//
// The runtime has no setting for this. SlowDown therefore gives the monitor a timer slack of one millisecond, by which
// Linux may prolong its sleeps. A goroutine that really blocks keeps its Go processor for up to that much longer.
//
// This relies on two details of the runtime: the monitor is the second thread of the process, and it sleeps with the
// system call nanosleep, which neither the C library nor an idle Go thread uses. SlowDown checks both, and does
// nothing if either fails, as under an emulator.
package sysmon
