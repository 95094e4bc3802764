// Package machine tells how much of the machine this process may use, within the limits of its
// container or control group.
package machine

import (
	"io/fs"
	"math"
	"os"
	"runtime"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// processors is read before main can change GOMAXPROCS. Go has derived that from the CPU affinity
// and the quota of the cgroup, v1 or v2, unless the environment has set it.
var processors = withinQuota(min(runtime.GOMAXPROCS(0), runtime.NumCPU()), os.DirFS("/"), os.Getenv("GOMAXPROCS"))

// withinQuota applies the CPU quotas of the parent cgroups, such as a systemd slice, which Go does not read. It follows
// Go's rules for the process's own cgroup.
func withinQuota(count int, root fs.FS, gomaxprocs string) int {
	if gomaxprocs != "" {
		return count
	}
	return int(min(float64(count), max(math.Ceil(cpuQuota(root)), 2)))
}

// Processors returns the number of processors that the process could keep busy when it started.
// A CPU quota is rounded up, and counts as at least two if the machine has two.
func Processors() int { return processors }

// Throttled reports whether the process may use less processor time than the processors on which
// it can run would give it. The kernel stops such a process whenever it has used up its quota.
func Throttled() bool { return processors < runtime.NumCPU() }

// Memory returns the bytes that the process may use, or 0 if that is unknown. limited tells that
// they are the limit of its cgroup or of one above it, and not the size of the machine.
func Memory() (bytes uint64, limited bool) {
	high := func() (uint64, error) { return memoryHigh(os.DirFS("/")) }
	return smaller(lowest(memlimit.FromCgroup, high), memlimit.FromSystem)
}

// lowest combines limits into the lowest of those that are set, which is 0 if none is.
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

// smaller chooses between the two sizes. An error means that there is no such limit, or that it
// cannot be read, which is the same to a server.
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
