package replica

import (
	"runtime"
	"syscall"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/replica/load"
)

// processorTime returns the CPU time that the process has used since it started.
func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// usageMeter returns a function that reports the process's CPU usage over the last complete measurement
// window. The function is not safe for concurrent use. In a simulation it reports no usage, because
// computation takes no simulated time.
func usageMeter(cfg *config.Config, simulated bool) func() arion.NodeUsage {
	var usage arion.NodeUsage
	if !simulated {
		usage.MaxShards = maxShards(cfg, admission.Files())
	}
	began, used := time.Now(), processorTime()
	return func() arion.NodeUsage {
		if passed := time.Since(began); passed >= load.Window/2 && !simulated {
			before := used
			began, used = time.Now(), processorTime()
			usage.Capacity, usage.Used = machine.Capacity(), float64(used-before)/float64(passed)
			usage.Confined = usage.Capacity < float64(runtime.NumCPU())
		}
		return usage
	}
}

// The memory and file descriptors budgeted per shard. A small shard uses about half of each, which leaves the
// rest for caches, requests and connections. See docs/operating/capacity.md for the measurements.
const (
	memoryPerShard = config.MB
	filesPerShard  = 16
)

// maxShards returns the number of shards that the server can hold, given its memory and the process's limit
// on open files.
func maxShards(cfg *config.Config, files int) int32 {
	memory := cfg.Node.Memory
	if memory == 0 { // node.memory is unset, because its components were configured individually
		available, _ := machine.Memory()
		memory = config.Size(available) / 2
	}
	shards := files / filesPerShard
	if memory > 0 {
		shards = min(shards, int(memory/memoryPerShard))
	}
	return int32(max(shards/cfg.ServersInProcess(), 1))
}
