package machine

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

var errNoThrottle = errors.New("memory.high is not set")

// memoryHigh returns the lowest memory.high value of the process's cgroup v2 and its ancestors. The kernel
// throttles the process above that size. systemd's MemoryHigh= sets this value, but automemlimit does not
// read it. root is the root of the file system.
func memoryHigh(root fs.FS) (uint64, error) {
	dirs, err := cgroupDirs(root, unified)
	if err != nil {
		return 0, err
	}
	var limits []uint64
	for _, dir := range dirs {
		// The file is missing if the memory controller is disabled, and contains "max" if there is no limit.
		if text, err := fs.ReadFile(root, path.Join(dir, "memory.high")); err == nil {
			if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
				limits = append(limits, limit)
			}
		}
	}
	if len(limits) == 0 {
		return 0, errNoThrottle
	}
	return slices.Min(limits), nil
}

// unified is passed instead of a cgroup v1 controller name to select cgroup v2.
const unified = ""

// cgroupDirs returns the directories of the process's cgroup for the given controller and of its ancestors,
// up to the mount point. See cgroups(7) and proc_pid_mountinfo(5).
func cgroupDirs(root fs.FS, controller string) (dirs []string, err error) {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	mounts, err := fs.ReadFile(root, "proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	listed := func(list string) bool { return slices.Contains(strings.Split(list, ","), controller) }
	own, kind := "", " - cgroup "
	if controller == unified {
		kind = " - cgroup2 "
	}
	for line := range strings.SplitSeq(string(groups), "\n") {
		if fields := strings.SplitN(line, ":", 3); len(fields) == 3 && listed(fields[1]) {
			own = fields[2]
		}
	}
	for line := range strings.Lines(string(mounts)) {
		const rootField, pointField = 3, 4
		fields := strings.Fields(line)
		if own == "" || len(fields) <= pointField || !strings.Contains(line, kind) || controller != unified && !listed(fields[len(fields)-1]) {
			continue
		}
		if below, ok := strings.CutPrefix(own+"/", strings.TrimSuffix(fields[rootField], "/")+"/"); ok {
			for group := path.Clean("/" + below); group != "/"; group = path.Dir(group) {
				dirs = append(dirs, path.Join(".", fields[pointField], group))
			}
			return append(dirs, path.Join(".", fields[pointField])), nil
		}
	}
	return nil, nil
}
