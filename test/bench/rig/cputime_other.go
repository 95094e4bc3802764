//go:build !linux

package rig

import "time"

// ProcessCPU is 0, because the processor time of another process is known only on Linux.
func ProcessCPU(int) time.Duration { return 0 }
