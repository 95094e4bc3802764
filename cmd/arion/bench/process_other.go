//go:build !linux

package bench

import (
	"os"
	"time"
)

func syncData(f *os.File) error { return f.Sync() }

// ProcessCPU returns 0, because processor times are read only on Linux.
func ProcessCPU(int) time.Duration { return 0 }
