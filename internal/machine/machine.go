// Package machine reports the CPU and memory that this process may use, taking the limits of its container or
// cgroup into account.
package machine

import (
	"io/fs"
	"math"
	"os"
	"runtime"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// parallelism is initialised before main can change GOMAXPROCS. Unless the environment sets GOMAXPROCS, Go
// derives it from the CPU affinity and the cgroup's CPU quota (v1 or v2).
var parallelism = withinQuota(runtime.GOMAXPROCS(0), os.DirFS("/"), os.Getenv("GOMAXPROCS"))

var processors = min(parallelism, runtime.NumCPU())

// withinQuota reduces a CPU count to fit the CPU quotas of the process's parent cgroups, such as a systemd
// slice. The Go runtime ignores those quotas, and reads only the quota of the process's own cgroup. withinQuota
// rounds a quota in the same way as the runtime does.
func withinQuota(count int, root fs.FS, gomaxprocs string) int {
	if gomaxprocs != "" {
		return count
	}
	return int(min(float64(count), max(math.Ceil(cpuQuota(root)), 2)))
}

// Processors returns the number of CPUs that were available to the process at startup. A fractional CPU quota is
// rounded up. A quota never reduces the result below two.
func Processors() int { return processors }

// Parallelism is like Processors, but returns GOMAXPROCS from the environment even if the machine has fewer CPUs.
func Parallelism() int { return parallelism }

// Throttled reports whether the process is limited to less CPU time than the CPUs it can run on could
// provide. The kernel pauses such a process whenever it exhausts its quota.
func Throttled() bool { return processors < runtime.NumCPU() }

// Memory returns the number of bytes that the process may use, or 0 if this is unknown. limited is true if
// the value is the limit of the process's cgroup or an ancestor, rather than the size of the machine's
// memory.
func Memory() (bytes uint64, limited bool) {
	high := func() (uint64, error) { return memoryHigh(os.DirFS("/")) }
	return smaller(lowest(memlimit.FromCgroup, high), memlimit.FromSystem)
}

// lowest returns a function that yields the lowest of the given limits that are set, or 0 if none is set.
func lowest(limits ...func() (uint64, error)) func() (uint64, error) {
	return func() (bytes uint64, _ error) {
		for _, read := range limits {
			if limit, err := read(); err == nil && limit > 0 && (bytes == 0 || limit < bytes) {
				bytes = limit
			}
		}
		return bytes, nil
	}
}

// smaller returns the smaller of the cgroup's memory limit and the system's memory size. A value that cannot
// be read is treated as no limit.
func smaller(cgroup, system func() (uint64, error)) (bytes uint64, limited bool) {
	size, err := system()
	if err != nil {
		size = 0
	}
	if limit, err := cgroup(); err == nil && limit > 0 && (size == 0 || limit < size) {
		return limit, true
	}
	return size, false
}
