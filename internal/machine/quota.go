package machine

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
)

// Capacity returns the number of CPUs currently available to the process. Unlike Processors, it tracks
// changes to the CPU quota and does not round it.
func Capacity() float64 { return min(float64(processors), cpuQuota(os.DirFS("/"))) }

// cpuQuota returns the lowest CPU quota of the process's cgroup and its ancestors, or infinity if there is
// none.
func cpuQuota(root fs.FS) float64 {
	least := math.Inf(1)
	for controller, files := range map[string][]string{unified: {"cpu.max"}, "cpu": {"cpu.cfs_quota_us", "cpu.cfs_period_us"}} {
		dirs, _ := cgroupDirs(root, controller) // treat an unreadable quota as no quota
		for _, dir := range dirs {
			var text string
			for _, name := range files {
				content, _ := fs.ReadFile(root, path.Join(dir, name)) // read errors are ignored for the same reason
				text += string(content) + " "
			}
			var quota, period float64
			if _, err := fmt.Sscan(text, &quota, &period); err == nil && quota > 0 && period > 0 {
				least = min(least, quota/period)
			}
		}
	}
	return least
}
