package jobs

import (
	"context"
	"io"
	"time"
)

const (
	// busyRequests is the rate of client requests, per second, from which the budget applies.
	busyRequests = 50
	// processorShare is the part of the node's processors that jobs may keep busy.
	processorShare = 1.0 / 8
	// overloadFactor multiplies the cost of work while the node rejects requests because of overload.
	overloadFactor = 4
	// leastBytes is the lowest byte rate of the budget. Options.Rate may be low for the sake of a
	// slow network, which is no reason to slow down local work.
	leastBytes = 128 << 20
	// longestPiece caps the time that is charged for one piece of work. A longer one has mostly been
	// waiting for other servers.
	longestPiece = 100 * time.Millisecond
	// comparePerByte estimates the processor time that it takes to read and digest small records.
	comparePerByte = 10 * time.Nanosecond
	// slack is the shortest pause, and makes up for timers that fire late.
	slack = time.Millisecond
)

// budget shares the disk and the processors among all jobs while the node serves clients.
//
// A piece of work costs the time that the budget needs to earn its bytes or its running time,
// whichever is longer. Each priority has a clock that says when its work so far is paid for, and a
// job pauses until then. A piece also advances the clocks of all lower priorities, so these get only
// what is left, while higher ones never wait for them. It does so by three quarters of its cost, so
// that something is always left.
type budget struct {
	bytes, busy float64        // earned per second: bytes (0 = unlimited), and seconds of running time
	capacity    func() float64 // see Options; never replaced
	applies     bool
	overloaded  bool
	paidAt      [priorities]time.Time
}

func newBudget(o Options) budget {
	b := budget{busy: float64(max(o.Processors, 1)) * processorShare, capacity: o.Capacity}
	if o.Rate > 0 {
		b.bytes = float64(max(2*o.Rate, leastBytes)) // repairs at their full rate, and as much again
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
	if b.overloaded && p != redundancy { // data that has too few copies cannot wait for the load to fall
		cost *= overloadFactor
	}
	// The piece has been earning while it ran.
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

// SetClientRate reports how many requests per second the node serves. Without clients there is no
// reason to hold jobs back, and only the rates of their kinds apply.
func (s *Scheduler) SetClientRate(requests float64) {
	processors := 0.0
	if s.budget.capacity != nil && requests >= busyRequests {
		processors = s.budget.capacity() // it reads files, so not under the lock
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if processors > 0 {
		s.budget.busy = processors * processorShare
	}
	s.budget.applies = requests >= busyRequests
}

// SetOverloaded reports whether the node is rejecting requests because of overload. Jobs then yield to clients.
func (s *Scheduler) SetOverloaded(overloaded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.budget.overloaded = overloaded
}

// Busy reports whether the node has so many clients that the budget applies.
func (s *Scheduler) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.budget.applies || s.budget.overloaded
}

// pace charges a piece of work and pauses. It returns false if stop is closed.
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

// Pace charges the job of ctx for a piece of work that began at a time and has read or written so
// many bytes, and pauses as the budget requires. It returns the error of ctx, and outside of a job
// does nothing else. A client may have to wait for a whole piece, so pieces should be short.
func Pace(ctx context.Context, bytes int, began time.Time) error {
	if j, ok := ctx.Value(jobKey{}).(*job); ok {
		j.s.pace(j.kind, bytes, time.Since(began), ctx.Done())
	}
	return ctx.Err()
}

// Rest is Pace for a step that holds up the writes of a shard. It pauses at least as long as the step took.
func Rest(ctx context.Context, began time.Time) error {
	until := time.Now().Add(time.Since(began))
	if Pace(ctx, 0, began) == nil {
		sleep(time.Until(until), ctx.Done())
	}
	return ctx.Err()
}

// Writer calls Pace for each write to w. That should be local, since waiting counts as work.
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

// Pacer holds transfers to the rate of their kind and to the budget. It needs no job, so it also
// serves work that runs on the goroutines of raft.
type Pacer struct {
	s    *Scheduler
	kind Kind
}

// Pacer returns the Pacer of a kind.
func (s *Scheduler) Pacer(k Kind) Pacer { return Pacer{s, k} }

// Wait blocks until so many more bytes may be transferred. It returns false if stop closes first.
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
