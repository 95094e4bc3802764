// Package reclaim gives the space of deleted files back in small steps.
//
// A file system frees the blocks of a file when its last name and descriptor are gone, and many then tell the
// disk to discard them. For 64 MB that can hold up every sync for tens of milliseconds, and a compaction
// deletes dozens of such files at once. A file that is deleted while it is open can be shortened bit by bit
// instead. A crash leaves nothing behind, since the file has no name.
package reclaim

import (
	"os"
	"sync"
	"time"
)

const (
	// StepBytes is how much is freed at once.
	StepBytes = 8 << 20
	// LeastFreeBytes is the room below which a disk gets its space back at once.
	LeastFreeBytes = 4 << 30
	// MostFiles bounds the descriptors that wait. From a quarter of that on, no pauses are made.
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

// Add takes over a file that has been deleted and is open for writing. It is merely closed if it is small, if its
// disk is short of space, or if anybody could still read it, by another name or descriptor.
func (q *Queue) Add(f *os.File) {
	if !worthSteps(f) || !q.push(f) {
		_ = f.Close() // nothing in it is needed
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

// pop forgets the first file, and returns the next or nil.
func (q *Queue) pop() *os.File {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.files = q.files[1:]; len(q.files) == 0 {
		return nil
	}
	return q.files[0]
}

// shorten empties a file. After an error, closing it frees the rest.
func (q *Queue) shorten(f *os.File) {
	info, err := f.Stat()
	if err != nil {
		return
	}
	for size := info.Size(); size > 0; {
		q.mu.Lock()
		closed, behind := q.closed, len(q.files) >= MostFiles/4
		q.mu.Unlock()
		// Without the sync, the file system would gather many steps into one commit.
		if size = max(0, size-StepBytes); closed || f.Truncate(size) != nil || f.Sync() != nil {
			return
		}
		if !behind {
			time.Sleep(pause)
		}
	}
}

// Close frees at once what is left.
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.working.Wait()
}
