//go:build linux

package rig

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Sample is the servers' use of the disk, in bytes.
type Sample struct {
	Written  int64 // since the watch began
	Used     int64
	MostUsed int64 // the greatest Used so far
	own      int64 // Written as the process counts it
}

// Watch samples the use of the disk by some servers.
type Watch struct {
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu   sync.Mutex
	last Sample
}

const (
	// WatchInterval lets the page cache hold what a tenth of a second reads.
	WatchInterval = 100 * time.Millisecond
	// restBytes is what a server at rest writes at most.
	restBytes = 1 << 20
)

// Watch begins to sample. With uncached, it also keeps the servers' table files out of the page cache.
func (c *Cluster) Watch(uncached bool) *Watch {
	dir := c.Dir
	ctx, cancel := context.WithCancel(context.Background())
	w := &Watch{cancel: cancel}
	atStart, counted := deviceWritten(dir)
	w.done.Go(func() {
		for ticks := time.Tick(WatchInterval); ctx.Err() == nil; <-ticks {
			if uncached {
				evictTables(dir)
			}
			used := c.DiskBytes()
			written, errIO := c.bytesWritten()
			own := written
			if now, ok := deviceWritten(dir); ok && counted {
				written = now - atStart
			}
			if errIO == nil { // else the server has ended, which the workload reports
				w.add(Sample{Written: written, Used: used, own: own})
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

func (w *Watch) add(s Sample) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.MostUsed = max(w.last.MostUsed, s.Used)
	w.last = s
}

// Latest returns the newest sample.
func (w *Watch) Latest() Sample {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Stop ends the sampling.
func (w *Watch) Stop() {
	w.cancel()
	w.done.Wait()
}

// AwaitRest waits until the servers have written nothing for so long.
func (w *Watch) AwaitRest(ctx context.Context, quiet time.Duration) error {
	for {
		before := w.Latest().own
		err := Sleep(ctx, quiet)
		if err != nil || w.Latest().own-before < restBytes {
			return err
		}
	}
}

// evictTables drops the table files below dir from the page cache.
func evictTables(dir string) {
	eachTable(dir, func(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) })
}

// CacheTables reads the servers' table files into the page cache. Some hosts take back pages that lie idle for a minute.
func (c *Cluster) CacheTables() {
	eachTable(c.Dir, func(f *os.File) { _, _ = io.Copy(io.Discard, f) })
}

// CachedShare returns the share of the servers' table files that is in the page cache, or 1 if there are none.
// It is NaN before Linux 6.5, which does not tell.
func (c *Cluster) CachedShare() float64 {
	var cached, all float64
	eachTable(c.Dir, func(f *os.File) {
		var pages unix.Cachestat_t
		info, err := f.Stat()
		if err != nil || unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &pages, 0) != nil {
			all = math.NaN()
			return
		}
		cached += float64(min(int64(pages.Cache)*int64(os.Getpagesize()), info.Size()))
		all += float64(info.Size())
	})
	if all == 0 {
		return 1
	}
	return cached / all
}

// tableFile matches the files in which RocksDB, MongoDB and PostgreSQL keep records and indexes.
var tableFile = regexp.MustCompile(`\.sst$|\.wt$|/base/\d+/[^/]+$`)

// eachTable opens the table files below dir.
func eachTable(dir string, visit func(*os.File)) {
	EachFile(dir, "", func(path string, _ fs.FileInfo) {
		if !tableFile.MatchString(path) {
			return
		}
		if f, err := os.Open(path); err == nil {
			visit(f)
			_ = f.Close()
		}
	})
}

// bytesWritten returns the bytes that the replica servers have written to the disk since they started.
func (c *Cluster) bytesWritten() (sum int64, err error) {
	for _, s := range c.replicas {
		n, err := procNumber(s.PID(), "io", "write_bytes")
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}
