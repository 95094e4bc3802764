package jobs

import (
	"context"
	"io"
	"time"
)

const (
	// busyRequests is the client request rate, per second, at or above which background jobs are limited by the
	// budget.
	busyRequests = 50
	// processorShare is the fraction of the node's CPUs that background jobs may use.
	processorShare = 1.0 / 8
	// overloadFactor multiplies the cost of background work while the node is rejecting requests because of
	// overload.
	overloadFactor = 4
	// leastBytes is the budget's minimum rate in bytes per second. Options.Rate may be set low because of a
	// slow network, which should not slow down local work.
	leastBytes = 128 << 20
	// longestPiece caps the time charged for one piece of work. A piece that takes longer has mostly been
	// waiting for other servers.
	longestPiece = 100 * time.Millisecond
	// comparePerByte is the estimated CPU time per byte for reading and hashing small records.
	comparePerByte = 10 * time.Nanosecond
	// slack is the minimum pause. It also compensates for timers that fire late.
	slack = time.Millisecond
)

// budget shares disk bandwidth and CPU time among all background jobs while the node is serving clients.
//
// The budget is replenished with bytes and with running time. The cost of a piece of work is the time needed to
// replenish the bytes or the running time that the work used, whichever takes longer. For each priority, the
// budget stores the time at which the work done so far will be paid off. A job pauses until that time.
//
// Work is also charged to all lower priorities. Lower priorities therefore get only the remaining budget, and
// never delay higher priorities. They are charged only three quarters of the cost, so that they are never
// starved.
type budget struct {
	bytes, busy float64        // replenished per second: bytes (0 = unlimited), and seconds of running time
	capacity    func() float64 // see Options.Capacity; never reassigned
	applies     bool
	overloaded  bool
	paidAt      [priorities]time.Time
}

func newBudget(o Options) budget {
	b := budget{busy: float64(max(o.Processors, 1)) * processorShare, capacity: o.Capacity}
	if o.Rate > 0 {
		// enough for repairs at their full rate, plus the same amount for other jobs
		b.bytes = float64(max(2*o.Rate, leastBytes))
	}
	return b
}

// charge accounts for a piece of work and returns the pause that must follow it.
func (b *budget) charge(p priority, bytes int, took time.Duration, now time.Time) time.Duration {
	if !b.applies && !b.overloaded {
		return 0
	}
	cost := time.Duration(float64(min(took, longestPiece)) / b.busy)
	if b.bytes > 0 {
		cost = max(cost, time.Duration(float64(bytes)/b.bytes*float64(time.Second)))
	}
	if b.overloaded && p != redundancy { // restoring redundancy cannot wait for the load to drop
		cost *= overloadFactor
	}
	// The budget was being replenished while the work ran.
	began := now.Add(-min(took, longestPiece) - slack)
	for i := p; i < priorities; i++ {
		if b.paidAt[i].Before(began) {
			b.paidAt[i] = began
		}
		b.paidAt[i] = b.paidAt[i].Add(cost)
		if i == p {
			cost -= cost / 4
		}
	}
	if pause := b.paidAt[p].Sub(now); pause >= slack {
		return pause
	}
	return 0
}

// SetClientRate sets the number of client requests per second that the node is serving. If there are few
// clients, the budget does not apply, and jobs are limited only by the rate of their kind.
func (s *Scheduler) SetClientRate(requests float64) {
	processors := 0.0
	if s.budget.capacity != nil && requests >= busyRequests {
		processors = s.budget.capacity() // this reads files, so call it outside the lock
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if processors > 0 {
		s.budget.busy = processors * processorShare
	}
	s.budget.applies = requests >= busyRequests
}

// SetOverloaded records whether the node is rejecting requests because of overload. If so, jobs are slowed
// further in favour of clients.
func (s *Scheduler) SetOverloaded(overloaded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.budget.overloaded = overloaded
}

// Busy reports whether client load is high enough that the budget limits background jobs.
func (s *Scheduler) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.budget.applies || s.budget.overloaded
}

// pace charges a piece of work to the budget, and pauses as required. It returns false if stop is closed.
func (s *Scheduler) pace(k Kind, bytes int, took time.Duration, stop <-chan struct{}) bool {
	s.mu.Lock()
	pause := s.budget.charge(policies[k].priority, bytes, took, time.Now())
	s.queues[k].bytes += int64(bytes)
	s.queues[k].paused += pause
	s.mu.Unlock()
	return sleep(pause, stop)
}

func sleep(d time.Duration, stop <-chan struct{}) bool {
	if d > 0 {
		select {
		case <-stop:
		case <-time.After(d):
		}
	}
	select {
	case <-stop:
		return false
	default:
		return true
	}
}

// Pace charges a piece of work to the job associated with ctx, and then pauses as the budget requires. The
// arguments are the number of bytes that the work read or wrote, and the time at which it started. Pace returns
// ctx.Err(), and does nothing else if ctx has no job. Pieces of work should be short, because a client may have
// to wait for a whole piece.
func Pace(ctx context.Context, bytes int, began time.Time) error {
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.s.pace(j.kind, bytes, time.Since(began), ctx.Done())
	}
	return ctx.Err()
}

// Rest is like Pace, for a step that blocks a shard's writes. It pauses for at least as long as the step
// took.
func Rest(ctx context.Context, began time.Time) error {
	until := time.Now().Add(time.Since(began))
	if Pace(ctx, 0, began) == nil {
		sleep(time.Until(until), ctx.Done())
	}
	return ctx.Err()
}

// Writer returns a writer that calls Pace after each write to w. w should be local, because time spent
// waiting for it is charged as work.
func Writer(ctx context.Context, w io.Writer) io.Writer { return pacedWriter{ctx, w} }

type pacedWriter struct {
	ctx context.Context
	w   io.Writer
}

func (p pacedWriter) Write(b []byte) (int, error) {
	began := time.Now()
	n, err := p.w.Write(b)
	if err != nil {
		return n, err
	}
	return n, Pace(p.ctx, n, began)
}

// A Pacer limits transfers to the rate of their job kind and to the budget. It needs no job, so it can also
// be used for work that runs on raft's goroutines.
type Pacer struct {
	s    *Scheduler
	kind Kind
}

// Pacer returns the Pacer for jobs of kind k.
func (s *Scheduler) Pacer(k Kind) Pacer { return Pacer{s, k} }

// Wait blocks until the given number of bytes may be transferred. It returns false if stop is closed first.
func (p Pacer) Wait(bytes int, stop <-chan struct{}) bool {
	limiter := p.s.queues[p.kind].rate
	for left := bytes; limiter != nil && left > 0; left -= limiter.Burst() {
		if !sleep(limiter.ReserveN(time.Now(), min(left, limiter.Burst())).Delay(), stop) {
			return false
		}
	}
	var took time.Duration
	if p.kind == Compare {
		took = time.Duration(bytes) * comparePerByte
	}
	return p.s.pace(p.kind, bytes, took, stop)
}
