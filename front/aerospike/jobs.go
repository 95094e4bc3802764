package aerospike

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/durable"
)

// jobs is the registry of this node's background jobs.
//
// Clients treat a job that a node does not know as finished, so a restart could pass for success.
// To prevent that, an empty marker file is synced to disk before a job's first write and removed
// when the job succeeds or is aborted. A marker without a job in memory means that the job was
// lost.
type jobs struct {
	dir string // of the marks
	log *logrus.Entry

	mu      sync.Mutex
	all     []*job // from the oldest on
	active  int
	closed  bool
	running sync.WaitGroup
}

const (
	// maxJobs run at once: each reads all of a set. maxKnownJobs are remembered, with those that are
	// done.
	maxJobs      = 32
	maxKnownJobs = 1000
	// markLife is how long the mark of a failed job is kept: longer than any client waits.
	markLife = 7 * 24 * time.Hour
)

// begin creates the marker of j and starts it. A full history always has a finished job to evict,
// because maxJobs is less than maxKnownJobs.
func (a *jobs) begin(j *job) uint8 {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.marked(j.id.query): // a client may use an id again once its job has ended well
		return aerospike.QueryDuplicate
	case a.active >= maxJobs || a.closed:
		return aerospike.Overload
	}
	if err := a.mark(j.id.query); err != nil {
		a.log.WithError(err).Error("background job cannot be recorded, and is refused")
		return aerospike.ServerError
	}
	a.all = slices.DeleteFunc(a.all, func(old *job) bool { return old.id.query == j.id.query })
	if len(a.all) >= maxKnownJobs {
		oldest := slices.IndexFunc(a.all, func(j *job) bool { return j.done.Load() != nil })
		a.all = slices.Delete(a.all, oldest, oldest+1)
	}
	a.all = append(a.all, j)
	a.active++
	a.running.Go(func() { a.end(j, j.run()) })
	return aerospike.OK
}

// end records a job's result and frees its memory. The marker of a failed job stays on disk.
func (a *jobs) end(j *job, err error) {
	if err == nil || j.aborted.Load() {
		_ = os.Remove(a.markOf(j.id.query)) // one that stays errs on the safe side
	} else {
		a.log.WithError(err).WithFields(logrus.Fields{"job": j.id.query, "table": j.id.namespace}).Warn("background job has not reached all records")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.seen, j.request = nil, aerospike.Message{}
	j.done.Store(&err)
	a.active--
}

func (a *jobs) list() []*job {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.all)
}

// find returns the job with that id. If there is none in memory, lost reports that its marker still
// exists, so it did not complete.
func (a *jobs) find(id uint64) (j *job, lost bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.all, func(j *job) bool { return j.id.query == id }); i >= 0 {
		return a.all[i], false
	}
	return nil, a.marked(id)
}

// close stops all jobs and waits for them. Interrupted jobs keep their markers.
func (a *jobs) close() {
	a.mu.Lock()
	a.closed = true
	for _, j := range a.all {
		j.worker.stopping.Store(true)
	}
	a.mu.Unlock()
	a.running.Wait()
}

func (a *jobs) markOf(id uint64) string { return filepath.Join(a.dir, strconv.FormatUint(id, 10)) }

func (a *jobs) marked(id uint64) bool {
	_, err := os.Stat(a.markOf(id))
	return err == nil
}

// mark durably creates a job's marker. The parent directory is synced too, because a.dir may be
// new.
func (a *jobs) mark(id uint64) error {
	return errors.Join(os.MkdirAll(a.dir, 0o700), os.WriteFile(a.markOf(id), nil, 0o600), durable.SyncDir(a.dir), durable.SyncDir(filepath.Dir(a.dir)))
}

// removeOldMarks deletes markers older than markLife at startup. Errors are ignored.
func (a *jobs) removeOldMarks() {
	marks, _ := os.ReadDir(a.dir)
	for _, m := range marks {
		if info, err := m.Info(); err == nil && time.Since(info.ModTime()) > markLife {
			_ = os.Remove(filepath.Join(a.dir, m.Name()))
		}
	}
}
