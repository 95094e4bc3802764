package aerospike

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv"
)

// jobs is the registry of this node's background jobs.
//
// Clients treat a job that a node does not know as finished, so a restart could pass for success.
// To prevent that, an empty marker file is synced to disk before a job's first write and removed
// when the job succeeds or is aborted. A marker without a job in memory means that the job was
// lost.
//
// A share that can be resumed also has a file with its savedJob, for as long as it is remembered.
type jobs struct {
	dir string // of the marks
	log *logrus.Entry

	mu      sync.Mutex
	all     []*job // from the oldest on
	active  [2]int // own shares, and those of others; see job.role
	closed  bool
	running sync.WaitGroup
}

const (
	// maxJobs run at once: each reads all of a set. maxDeputed shares of other nodes are watched beside
	// them. maxKnownJobs are remembered, with those that are done.
	maxJobs      = 32
	maxDeputed   = 8 * maxJobs
	maxKnownJobs = 1000
	// savedSuffix ends the name of a file with a savedJob.
	savedSuffix = ".json"
	// markLife is how long the mark of a failed job is kept: longer than any client waits. It is also
	// the longest life of a job that can be resumed.
	markLife = 7 * 24 * time.Hour
)

// role is the index of a job in jobs.active.
func (j *job) role() int {
	if j.deputyOf != 0 {
		return 1
	}
	return 0
}

func (j *job) logFields() logrus.Fields {
	return logrus.Fields{"job": j.id.query, "table": j.id.namespace, "owner": nodeName(j.owner())}
}

// begin records j on disk and starts it.
func (a *jobs) begin(j *job) uint8 {
	a.mu.Lock()
	defer a.mu.Unlock()
	own := j.deputyOf == 0
	switch {
	case own && a.marked(j.id.query):
		return aerospike.QueryDuplicate
	case own && slices.ContainsFunc(a.all, j.sharesID): // a client that repeats its request must not run the job twice
		return aerospike.Parameter
	case !own && slices.ContainsFunc(a.all, func(old *job) bool { return old.step != nil && old.step.ID == j.step.ID }):
		return aerospike.OK // the owner has asked twice
	case a.active[j.role()] >= [...]int{maxJobs, maxDeputed}[j.role()] || a.closed:
		return aerospike.Overload
	}
	if err := a.record(j); err != nil {
		a.forget(j)
		a.log.WithError(err).Error("rejected a background job because it could not be saved to disk")
		return aerospike.ServerError
	}
	a.addLocked(j)
	return aerospike.OK
}

// record writes the files of a new job.
func (a *jobs) record(j *job) error {
	if j.deputyOf == 0 {
		if err := a.mark(j.id.query); err != nil {
			return err
		}
	}
	if j.step == nil {
		return nil
	}
	return a.save(j.saved())
}

// addLocked enters j into the history, and starts it unless it has ended. It replaces finished jobs with
// the same id and owner. A full history always has a finished job to evict, because fewer than
// maxKnownJobs are active.
func (a *jobs) addLocked(j *job) {
	excess := len(a.all) + 1 - maxKnownJobs
	if slices.ContainsFunc(a.all, j.replaces) {
		excess--
	}
	a.all = slices.DeleteFunc(a.all, func(old *job) bool {
		if !j.replaces(old) {
			if excess <= 0 || old.done.Load() == nil {
				return false
			}
			excess--
		}
		a.forget(old)
		return true
	})
	a.all = append(a.all, j)
	if j.done.Load() == nil {
		a.active[j.role()]++
		a.running.Go(func() { a.end(j, j.run()) })
	}
}

func (j *job) sharesID(old *job) bool {
	return old.id.query == j.id.query && old.deputyOf == j.deputyOf
}

func (j *job) replaces(old *job) bool { return j.sharesID(old) && old.done.Load() != nil }

// resume reads the saved jobs after a start, and goes on with those that have not ended. One that cannot
// be read is left to its deputies; its marker tells clients that it is lost here.
func (a *jobs) resume(restore func([]byte) (*job, error)) {
	var all []*job
	for _, path := range durable.Glob(a.dir, "*"+savedSuffix) {
		text, err := fsys.ReadFile(path)
		var j *job
		if err == nil {
			j, err = restore(text)
		}
		if err != nil {
			a.log.WithError(err).WithField("file", path).Error("failed to resume a background job")
			continue
		}
		j.restarted = true
		all = append(all, j)
	}
	slices.SortFunc(all, func(x, y *job) int { return cmp.Compare(x.step.Until, y.step.Until) })
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, j := range all {
		a.addLocked(j)
	}
}

// end records a job's result and frees its memory. The marker of a failed job stays on disk.
func (a *jobs) end(j *job, err error) {
	if err != nil && j.step == nil && j.aborted.Load() {
		err = errAborted
	}
	state := stateOf(err)
	if j.step != nil && state != shareSuspended {
		a.saveEnd(j, state)
	}
	switch {
	case isFailure(state):
		a.log.WithError(err).WithFields(j.logFields()).Warn("background job stopped before processing all records")
	case j.deputyOf == 0 && state != shareSuspended:
		_ = fsys.Remove(a.markOf(j.id.query)) // one that stays errs on the safe side
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.request = aerospike.Message{}
	j.endedAt = time.Now()
	j.done.Store(&err)
	a.active[j.role()]--
}

// saveEnd keeps the result of a share, so that the other nodes can still ask for it after a restart.
func (a *jobs) saveEnd(j *job, state string) {
	j.request.Ops, j.request.OpCount = nil, 0
	j.request.Fields, j.request.FieldCount = j.request.Fields.Without(aerospike.FieldArguments, aerospike.FieldFilter)
	saved := j.saved()
	saved.State, saved.Succeeded, saved.Failed = state, j.succeeded.Load(), j.failed.Load()+j.missed.Load()
	if err := a.save(saved); err != nil { // a restart resumes the job, and learns from the shards that it has ended
		a.log.WithError(err).WithFields(j.logFields()).Warn("failed to save the final state of a background job")
	}
}

func (a *jobs) save(saved *savedJob) error {
	if err := durable.MkdirAll(a.dir, 0o700); err != nil {
		return err
	}
	return durable.ReplaceFile(a.fileOf(&saved.Step), []byte(asJSON(saved)))
}

// forget removes the savedJob of j, if it has one.
func (a *jobs) forget(j *job) {
	if j.step != nil {
		_ = fsys.Remove(a.fileOf(j.step)) // or else removeOldMarks will
	}
}

func (a *jobs) fileOf(step *kv.JobStep) string {
	return filepath.Join(a.dir, strconv.FormatUint(step.ID, 16)+savedSuffix)
}

func (a *jobs) list() []*job {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.all)
}

// find returns this node's own share of the job with that id. If there is none in memory, lost reports
// that its marker still exists, so it did not complete.
func (a *jobs) find(id uint64) (j *job, lost bool) {
	if j = a.latest(func(j *job) bool { return j.id.query == id && j.deputyOf == 0 }); j != nil {
		return j, false
	}
	return nil, a.marked(id)
}

// latest returns the newest job that matches, or nil.
func (a *jobs) latest(matches func(*job) bool) *job {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, j := range slices.Backward(a.all) {
		if matches(j) {
			return j
		}
	}
	return nil
}

// close stops all jobs and waits for them. Interrupted jobs keep their markers.
func (a *jobs) close() {
	a.mu.Lock()
	a.closed = true
	for _, j := range a.all {
		j.suspended.Store(true)
		j.worker.stopping.Store(true)
	}
	a.mu.Unlock()
	a.running.Wait()
}

func (a *jobs) markOf(id uint64) string { return filepath.Join(a.dir, strconv.FormatUint(id, 10)) }

func (a *jobs) marked(id uint64) bool {
	_, err := fsys.Stat(a.markOf(id))
	return err == nil
}

// mark durably creates a job's marker. The parent directory is synced too, because a.dir may be
// new.
func (a *jobs) mark(id uint64) error {
	return errors.Join(fsys.MkdirAll(a.dir, 0o700), fsys.WriteFile(a.markOf(id), nil, 0o600), durable.SyncDir(a.dir), durable.SyncDir(filepath.Dir(a.dir)))
}

// removeOldMarks deletes files older than markLife at startup. Errors are ignored.
func (a *jobs) removeOldMarks() {
	marks, _ := fsys.ReadDir(a.dir)
	for _, m := range marks {
		if info, err := m.Info(); err == nil && time.Since(info.ModTime()) > markLife {
			_ = fsys.Remove(filepath.Join(a.dir, m.Name()))
		}
	}
}
