// Package jobs schedules the background work of a replica server. See docs/design/0043-job-scheduler.md.
//
// A job is a function with a context. The Scheduler decides when it starts, by the limit of its
// Kind, and how fast it goes: the job reports each piece of work to Pace, which holds all jobs to one
// budget while the node serves clients. A Group keeps a set of jobs in line with what is wanted.
//
// The scheduler stores nothing. Each job keeps its progress with the data that it changes, so one
// that is cancelled, or lost in a restart, resumes when it is started again.
package jobs

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/arionkv/arion/internal/panics"
)

// Options of a Scheduler. The zero Options limit no rate and assume one processor.
type Options struct {
	// Rate limits repairs, backups and moves, each to so many bytes per second; 0 = unlimited.
	Rate       int64
	Processors int
	// Capacity, if set, returns how much of the Processors a CPU quota leaves at present.
	Capacity func() float64
}

// Scheduler runs the jobs of one node. It is safe for concurrent use.
type Scheduler struct {
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup // the goroutines of groups

	mu     sync.Mutex
	budget budget
	queues [kinds]queue
}

// queue has the jobs of a kind in their order of arrival. The first ones run, and the others wait.
type queue struct {
	jobs           []*job
	running, limit int
	rate           *rate.Limiter // nil = unlimited; never replaced
	bytes          int64
	paused         time.Duration
}

// job is one that runs or waits. Scheduler.mu guards its progress.
type job struct {
	s           *Scheduler
	kind        Kind
	subject     string
	since       time.Time
	admitted    chan struct{} // closed when it may start
	done, total int64
}

// New returns a Scheduler, which must be closed.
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

// Close cancels the jobs of all groups and waits for them. Groups start no more jobs afterwards.
func (s *Scheduler) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
}

// Limit returns how many jobs of a kind may run at once.
func (s *Scheduler) Limit(k Kind) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[k].limit
}

// SetLimit changes that. Jobs that are running go on.
func (s *Scheduler) SetLimit(k Kind, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues[k].limit = n
	s.queues[k].admit()
}

// Run waits until the kind's limit allows another job, and runs work on the caller's goroutine. It
// returns the error of ctx if that ends first. subject names the job to operators.
// If work panics, the error is panics.ErrInternal.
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

// Contain runs the work of a job, and returns panics.ErrInternal if that panics. Run and Group.Start use it, so a job
// only has to release what it holds with defer.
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

// await returns the context for the job's work, once the job is admitted or ctx has ended.
func (j *job) await(ctx context.Context) context.Context {
	select {
	case <-j.admitted:
	case <-ctx.Done():
	}
	return context.WithValue(ctx, jobKey{}, j)
}

// leave removes a job, whether it has run or not.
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

// Progress records how far the job of ctx is, in any unit. Outside of a job it does nothing.
func Progress(ctx context.Context, done, total int64) {
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.s.mu.Lock()
		defer j.s.mu.Unlock()
		j.done, j.total = done, total
	}
}

// Status describes the work of one kind. The counters run from the start of the server.
type Status struct {
	Kind     string      `json:"kind"`
	Bytes    int64       `json:"bytes"`
	PausedMS int64       `json:"paused_ms"` // imposed by the budget, summed over the jobs
	Jobs     []JobStatus `json:"jobs"`
}

// JobStatus describes one job.
type JobStatus struct {
	Subject string `json:"subject"`
	Queued  bool   `json:"queued"`
	AgeMS   int64  `json:"age_ms"`
	Percent *int64 `json:"percent,omitempty"` // nil = unknown
}

// Status lists the kinds that have jobs or have done work.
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
