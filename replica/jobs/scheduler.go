// Package jobs schedules the background work of a replica server. See docs/design/0043-job-scheduler.md.
//
// A job is a function that takes a context. The Scheduler decides when it starts, based on the concurrency
// limit of its Kind, and how fast it runs: the job reports each piece of work to Pace, which keeps all jobs
// within a shared budget while the node is serving clients. A Group starts and cancels jobs to match a
// desired set.
//
// The scheduler has no persistent state. Each job stores its progress together with the data that it changes,
// so a job that was cancelled or interrupted by a restart resumes when it is started again.
package jobs

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/arionkv/arion/internal/panics"
)

// Options configures a Scheduler. The zero value means no rate limit and one CPU.
type Options struct {
	// Rate is the limit, in bytes per second, that applies separately to repairs, backups and moves. 0 means
	// unlimited.
	Rate       int64
	Processors int
	// Capacity, if set, returns how many of the Processors are currently available under the CPU quota.
	Capacity func() float64
}

// Scheduler runs the jobs of one node. It is safe for concurrent use.
type Scheduler struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // tracks the goroutines of all groups

	mu     sync.Mutex
	budget budget
	queues [kinds]queue
}

// A queue holds the jobs of one kind in order of arrival. The jobs in jobs[:running] have started, and the rest
// are waiting.
type queue struct {
	jobs           []*job
	running, limit int
	rate           *rate.Limiter // nil means unlimited; never reassigned
	bytes          int64
	paused         time.Duration
}

// A job is a running or queued piece of background work. Its progress fields are guarded by Scheduler.mu.
type job struct {
	s           *Scheduler
	kind        Kind
	subject     string
	since       time.Time
	admitted    chan struct{} // closed when the job may start
	done, total int64
}

// New returns a Scheduler. The caller must close it.
func New(o Options) *Scheduler {
	s := &Scheduler{budget: newBudget(o)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for k := range kinds {
		s.queues[k].limit = policies[k].limit
	}
	s.queues[Stage].limit = max(1, o.Processors/processorsPerStage)
	for k, bytes := range map[Kind]int64{Repair: o.Rate, Backup: o.Rate, Move: o.Rate, Compare: compareRate} {
		if bytes > 0 {
			s.queues[k].rate = rate.NewLimiter(rate.Limit(bytes), int(max(bytes/100, 1))) // bursts of 10 ms
		}
	}
	return s
}

// Close cancels the jobs of all groups and waits for them to finish. Groups cannot start new jobs afterwards.
func (s *Scheduler) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
}

// Limit returns the maximum number of concurrent jobs of kind k.
func (s *Scheduler) Limit(k Kind) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[k].limit
}

// SetLimit sets the maximum number of concurrent jobs of kind k. Jobs that are already running are not
// affected.
func (s *Scheduler) SetLimit(k Kind, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues[k].limit = n
	s.queues[k].admit()
}

// Run waits until the concurrency limit of k allows another job, and then runs work on the caller's
// goroutine. It returns ctx.Err() if ctx is done first. subject describes the job to operators. If work
// panics, Run returns panics.ErrInternal.
func (s *Scheduler) Run(ctx context.Context, k Kind, subject string, work func(context.Context) error) error {
	s.mu.Lock()
	j := s.enqueueLocked(k, subject)
	s.mu.Unlock()
	defer j.leave()
	if ctx = j.await(ctx); ctx.Err() != nil {
		return ctx.Err()
	}
	return k.Contain(func() error { return work(ctx) })
}

// Contain calls work, and converts a panic into panics.ErrInternal. Run and Group.Start both use it, so a job
// only needs to release its resources with defer.
func (k Kind) Contain(work func() error) error { return panics.AsError(k.String()+" job", work)() }

func (s *Scheduler) enqueueLocked(k Kind, subject string) *job {
	j, q := &job{s: s, kind: k, subject: subject, since: time.Now(), admitted: make(chan struct{})}, &s.queues[k]
	q.jobs = append(q.jobs, j)
	q.admit()
	return j
}

func (q *queue) admit() {
	for ; q.running < min(q.limit, len(q.jobs)); q.running++ {
		close(q.jobs[q.running].admitted)
	}
}

type jobKey struct{}

// await blocks until the job is admitted or ctx is done, and returns the context for the job's work.
func (j *job) await(ctx context.Context) context.Context {
	select {
	case <-j.admitted:
	case <-ctx.Done():
	}
	return context.WithValue(ctx, jobKey{}, j)
}

// leave removes the job from its queue, whether or not it has run.
func (j *job) leave() {
	j.s.mu.Lock()
	defer j.s.mu.Unlock()
	q := &j.s.queues[j.kind]
	i := slices.Index(q.jobs, j)
	if q.jobs = slices.Delete(q.jobs, i, i+1); i < q.running {
		q.running--
	}
	q.admit()
}

// Progress records the progress of the job associated with ctx, in any unit. It does nothing if ctx has no
// job.
func Progress(ctx context.Context, done, total int64) {
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.s.mu.Lock()
		defer j.s.mu.Unlock()
		j.done, j.total = done, total
	}
}

// Status describes the background work of one kind. The counters are totals since the server started.
type Status struct {
	Kind     string      `json:"kind"`
	Bytes    int64       `json:"bytes"`
	PausedMS int64       `json:"paused_ms"` // pauses imposed by the budget, summed over all jobs
	Jobs     []JobStatus `json:"jobs"`
}

// JobStatus describes one job.
type JobStatus struct {
	Subject string `json:"subject"`
	Queued  bool   `json:"queued"`
	AgeMS   int64  `json:"age_ms"`
	Percent *int64 `json:"percent,omitempty"` // nil if unknown
}

// Status returns the status of each kind that has jobs now or has done work before.
func (s *Scheduler) Status() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []Status{}
	for k, q := range s.queues {
		st := Status{Kind: Kind(k).String(), Bytes: q.bytes, PausedMS: q.paused.Milliseconds(), Jobs: []JobStatus{}}
		for i, j := range q.jobs {
			st.Jobs = append(st.Jobs, JobStatus{Subject: j.subject, Queued: i >= q.running, AgeMS: time.Since(j.since).Milliseconds()})
			if j.total > 0 {
				st.Jobs[i].Percent = new(100 * j.done / j.total)
			}
		}
		if len(st.Jobs) > 0 || st.Bytes > 0 {
			all = append(all, st)
		}
	}
	return all
}
