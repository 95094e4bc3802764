//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/test/bench/rig"
)

// sample is the server's use of the disk, some seconds after its start. Integers are bytes.
type sample struct {
	At      float64 `json:"at"`
	Read    int64   `json:"read"`
	Written int64   `json:"written"`
	Used    int64   `json:"used"`
	// MostUsed is the greatest Used so far, also between the samples that are kept.
	MostUsed int64 `json:"most_used"`
	// Stolen is the seconds for which the host of a virtual machine has withheld an average processor.
	Stolen float64 `json:"stolen"`
	own    int64   // Written as the process counts it
}

// watch samples the server's use of the disk, and keeps its tables out of the page cache.
type watch struct {
	began  time.Time
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu     sync.Mutex
	last   sample
	course []sample // one for each second
}

const (
	// watchInterval lets the page cache hold what a tenth of a second reads.
	watchInterval = 100 * time.Millisecond
	// restBytes is what a server at rest writes at most.
	restBytes = 1 << 20
)

func startWatch(c *rig.Cluster, dir string) *watch {
	ctx, cancel := context.WithCancel(context.Background())
	w := &watch{began: time.Now(), cancel: cancel}
	atStart, counted := deviceWritten(dir)
	stolenAtStart := stolenSeconds()
	w.done.Go(func() {
		for ticks := time.Tick(watchInterval); ctx.Err() == nil; <-ticks {
			for path := range filesBelow(dir, tableFiles) {
				evict(path)
			}
			used, errUsed := c.DiskBytes()
			read, written, errIO := c.DiskTraffic()
			own := written
			if now, ok := deviceWritten(dir); ok && counted {
				written = now - atStart
			}
			if errUsed == nil && errIO == nil { // else the server has ended, which the workload reports
				w.add(sample{At: time.Since(w.began).Seconds(), Read: read, Written: written, Used: used, Stolen: stolenSeconds() - stolenAtStart, own: own})
			}
		}
	})
	return w
}

// deviceWritten returns the bytes written to the device of dir, by anybody, if Linux tells. The count of the
// process is only a substitute: it has a whole page of the cache for each small write, and that may be megabytes.
func deviceWritten(dir string) (bytes int64, ok bool) {
	const sectorsWritten, sector = 6, 512
	var st unix.Stat_t
	if unix.Stat(dir, &st) != nil {
		return 0, false
	}
	text, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(st.Dev), unix.Minor(st.Dev)))
	fields := strings.Fields(string(text))
	if err != nil || len(fields) <= sectorsWritten {
		return 0, false
	}
	sectors, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
	return sectors * sector, err == nil
}

func stolenSeconds() float64 {
	const steal, ticksPerSecond = 8, 100 // in the first line of /proc/stat
	text, _ := os.ReadFile("/proc/stat")
	fields := strings.Fields(string(text))
	if len(fields) <= steal {
		return 0
	}
	ticks, _ := strconv.ParseFloat(fields[steal], 64)
	return ticks / ticksPerSecond / float64(runtime.NumCPU())
}

func (w *watch) add(s sample) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.MostUsed = max(w.last.MostUsed, s.Used)
	if w.last = s; len(w.course) == 0 || int(s.At) > int(w.course[len(w.course)-1].At) {
		w.course = append(w.course, s)
	}
}

func (w *watch) latest() sample {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

func (w *watch) stop() []sample {
	w.cancel()
	w.done.Wait()
	return w.course
}

// awaitRest waits until the server has written nothing for so long.
func (w *watch) awaitRest(ctx context.Context, quiet time.Duration) error {
	for {
		before := w.latest().own
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(quiet):
		}
		if w.latest().own-before < restBytes {
			return nil
		}
	}
}

// evict drops a file from the page cache, unless it is gone.
func evict(path string) {
	if f, err := os.Open(path); err == nil {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
		_ = f.Close()
	}
}
