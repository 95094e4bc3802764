package replica

import (
	"runtime"
	"syscall"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/replica/load"
)

// processorTime is what the process has used since its start.
func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// usageMeter returns a function for one goroutine, which tells how busy the processors were in the last
// whole window. Computing takes no time on a simulated machine.
func usageMeter(simulated bool) func() arion.NodeUsage {
	var usage arion.NodeUsage
	began, used := time.Now(), processorTime()
	return func() arion.NodeUsage {
		if passed := time.Since(began); passed >= load.Window/2 && !simulated {
			before := used
			began, used = time.Now(), processorTime()
			usage = arion.NodeUsage{Capacity: machine.Capacity(), Used: float64(used-before) / float64(passed)}
			usage.Confined = usage.Capacity < float64(runtime.NumCPU())
		}
		return usage
	}
}
