// Package reclaim frees the space of deleted files gradually.
//
// A file system frees a file's blocks when its last link and descriptor are gone, and many file systems then
// send discard requests to the disk. For a 64 MB file this can delay every sync by tens of milliseconds, and
// a compaction deletes dozens of such files at once. A file that is still open when it is deleted can be
// truncated in small steps instead. A crash leaks no space, because the file is already unlinked.
package reclaim

import (
	"os"
	"sync"
	"time"
)

const (
	// StepBytes is the amount of space freed per step.
	StepBytes = 8 << 20
	// LeastFreeBytes is the free disk space below which files are freed immediately.
	LeastFreeBytes = 4 << 30
	// MostFiles is the maximum number of queued files. Once a quarter of that number is queued, the pauses
	// between steps are skipped.
	MostFiles = 256
	pause     = 25 * time.Millisecond
)

// Queue frees files in the background. The zero value is ready for use.
type Queue struct {
	working sync.WaitGroup

	mu     sync.Mutex
	files  []*os.File // the first is being freed
	closed bool
}

// Add takes ownership of a deleted file that is open for writing. The file is simply closed if it is small,
// if its disk is low on space, or if it is still accessible through another link or descriptor.
func (q *Queue) Add(f *os.File) {
	if !shouldFreeGradually(f) || !q.push(f) {
		_ = f.Close() // the contents are no longer needed
	}
}

func (q *Queue) push(f *os.File) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed || len(q.files) >= MostFiles {
		return false
	}
	if q.files = append(q.files, f); len(q.files) == 1 {
		q.working.Go(func() {
			for next := f; next != nil; next = q.pop() {
				q.shorten(next)
				_ = next.Close()
			}
		})
	}
	return true
}

// pop removes the first file from the queue, and returns the next file or nil.
func (q *Queue) pop() *os.File {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.files = q.files[1:]; len(q.files) == 0 {
		return nil
	}
	return q.files[0]
}

// shorten truncates a file to zero in steps. If a step fails, closing the file frees the rest.
func (q *Queue) shorten(f *os.File) {
	info, err := f.Stat()
	if err != nil {
		return
	}
	for size := info.Size(); size > 0; {
		q.mu.Lock()
		closed, behind := q.closed, len(q.files) >= MostFiles/4
		q.mu.Unlock()
		// Without the sync, the file system would combine many steps into one journal commit.
		if size = max(0, size-StepBytes); closed || f.Truncate(size) != nil || f.Sync() != nil {
			return
		}
		if !behind {
			time.Sleep(pause)
		}
	}
}

// Close immediately frees all remaining files.
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.working.Wait()
}
