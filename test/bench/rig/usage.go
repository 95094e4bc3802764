package rig

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/arionkv/arion/cmd/arion/bench"
)

// PeakMemory is the most memory the largest replica server had resident since it
// started, in bytes.
func (c *Cluster) PeakMemory() (int64, error) {
	most := int64(0)
	for _, s := range c.replicas {
		n, err := procNumber(s.PID(), "status", "VmHWM")
		if err != nil {
			return 0, err
		}
		most = max(most, n<<10)
	}
	return most, nil
}

// ResetPeakMemory makes PeakMemory count from now.
func (c *Cluster) ResetPeakMemory() (err error) {
	const resetPeak = "5" // see proc_pid_clear_refs(5)
	for _, s := range c.replicas {
		err = cmp.Or(err, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.PID()), []byte(resetPeak), 0))
	}
	return err
}

// procNumber reads a field of a file in /proc/PID.
func procNumber(pid int, file, field string) (n int64, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(text), "\n"+field+":")
	if _, err := fmt.Sscan(value, &n); err != nil {
		return 0, fmt.Errorf("process %d: no %s in its %s", pid, field, file)
	}
	return n, nil
}

// DiskBytes is what the replica servers' directories take on disk together.
func (c *Cluster) DiskBytes() (total int64) {
	for _, s := range c.replicas {
		total += diskBytes(filepath.Join(c.Dir, s.name))
	}
	return total
}

// diskBytes counts allocated blocks: files of logs are larger than what is in them.
func diskBytes(dir string) (total int64) {
	const block = 512 // of st_blocks, whatever the file system's
	EachFile(dir, "", func(_ string, info fs.FileInfo) { total += info.Sys().(*syscall.Stat_t).Blocks * block })
	return total
}

// EachFile visits the files below dir whose names have a suffix. They come and go meanwhile, so errors are ignored.
func EachFile(dir, suffix string, visit func(path string, info fs.FileInfo)) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, _ error) error {
		if info != nil && info.Mode().IsRegular() && strings.HasSuffix(path, suffix) {
			visit(path, info)
		}
		return nil
	})
}

// IdleCPU is how many processors the replica servers use when nobody asks them
// anything, measured for a while.
func (c *Cluster) IdleCPU(ctx context.Context, length time.Duration) (cores float64, err error) {
	before, begin := c.CPU(), time.Now()
	err = Sleep(ctx, length)
	return (c.CPU() - before).Seconds() / time.Since(begin).Seconds(), err
}

// CPU is the processor time that the servers have used.
func (c *Cluster) CPU() (sum time.Duration) {
	for _, s := range c.replicas {
		sum += bench.ProcessCPU(s.PID())
		if c.forks {
			sum += childrenCPU(s.PID())
		}
	}
	return sum
}

// childrenCPU is the processor time of the children of a process, including those that have ended.
func childrenCPU(pid int) (sum time.Duration) {
	const parent, endedUser, endedSystem, tick = 1, 13, 14, 10 * time.Millisecond // fields after the name
	entries, _ := os.ReadDir("/proc")                                             // without it no time is known
	for _, entry := range entries {
		other, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", other)) // it may have ended
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		switch {
		case len(fields) <= endedSystem:
		case other == pid:
			user, _ := strconv.Atoi(fields[endedUser])
			system, _ := strconv.Atoi(fields[endedSystem])
			sum += time.Duration(user+system) * tick
		case fields[parent] == strconv.Itoa(pid):
			sum += bench.ProcessCPU(other)
		}
	}
	return sum
}
