//go:build unix && (!linux || race)

package socket

import "syscall"

// The race detector learns from these that what was written happens before it is read.
var read, write = syscall.Read, syscall.Write
