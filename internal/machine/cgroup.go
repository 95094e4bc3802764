package machine

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

var errNoThrottle = errors.New("no memory.high is set")

// memoryHigh returns the lowest memory.high of the process's cgroup v2 and those above it. Beyond that
// size the kernel throttles the process. It is what MemoryHigh= of systemd sets, and automemlimit does
// not read it. root is the root of the file system.
func memoryHigh(root fs.FS) (uint64, error) {
	mountPoint, group, err := findCgroup(root)
	if err != nil {
		return 0, err
	}
	var limits []uint64
	for {
		// The file is missing where the memory controller is off, and says "max" if there is no limit.
		if text, err := fs.ReadFile(root, path.Join(".", mountPoint, group, "memory.high")); err == nil {
			if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
				limits = append(limits, limit)
			}
		}
		if group == "/" {
			break
		}
		group = path.Dir(group)
	}
	if len(limits) == 0 {
		return 0, errNoThrottle
	}
	return slices.Min(limits), nil
}

// findCgroup returns where cgroup v2 is mounted, and the process's group as an absolute path within that
// mount. See cgroups(7) and proc_pid_mountinfo(5).
func findCgroup(root fs.FS) (mountPoint, group string, err error) {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return "", "", err
	}
	mounts, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil {
		return "", "", err
	}
	_, own, found := strings.Cut("\n"+string(groups), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	for line := range strings.Lines(string(mounts)) {
		const rootField, pointField = 3, 4
		fields := strings.Fields(line)
		if !found || len(fields) <= pointField || !strings.Contains(line, " - cgroup2 ") {
			continue
		}
		if below, ok := strings.CutPrefix(own+"/", strings.TrimSuffix(fields[rootField], "/")+"/"); ok {
			return fields[pointField], path.Clean("/" + below), nil
		}
	}
	return "", "", errNoThrottle
}
