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

// processorTime is what the process has used since its start.
func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// usageMeter returns a function for one goroutine, which tells how busy the processors were in the last
// whole window. Computing takes no time on a simulated machine.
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

// What a server must have for each shard. A small shard takes about half of it, and the rest is left to caches,
// requests and connections. docs/operating/capacity.md has the measurements.
const (
	memoryPerShard = config.MB
	filesPerShard  = 16
)

// maxShards returns for how many shards the server has room, if its process may open so many files.
func maxShards(cfg *config.Config, files int) int32 {
	memory := cfg.Node.Memory
	if memory == 0 { // the parts of the budget were given one by one
		available, _ := machine.Memory()
		memory = config.Size(available) / 2
	}
	shards := files / filesPerShard
	if memory > 0 {
		shards = min(shards, int(memory/memoryPerShard))
	}
	return int32(max(shards/cfg.ServersInProcess(), 1))
}
