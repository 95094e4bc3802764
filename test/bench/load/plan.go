// Package load makes the calls of benchmarks and measures them.
package load

import (
	"cmp"
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/wait"
)

// Plan says how many calls are made, and when.
type Plan struct {
	Callers  int // goroutines, each with its own connection in a Pipeline
	InFlight int // of all callers of a Pipeline together
	// The load ends after Calls calls, which are numbered from 0. Without Calls it lasts for Length,
	// and each call gets a random number below Records.
	Calls, Records int
	Length         time.Duration
	// Rate is calls a second, whose latency counts from when they were due. With 0 they go at full speed.
	Rate float64
	// Burst calls of a caller are due at the same time. 0 stands for 1.
	Burst int
}

// Failure is an error of a call that is counted. Any other error ends the load.
type Failure string

func (f Failure) Error() string { return string(f) }

// Caller is one goroutine of a load.
type Caller struct {
	Number int // from 0
	// Due is when the present call of Repeat was due.
	Due time.Time
	tally
	ctx   context.Context
	plan  Plan
	sent  int
	sleep func(context.Context, time.Duration) bool // false ends the caller
}

// Run runs work for each caller, and returns what they have measured, also after an error.
func (p Plan) Run(ctx context.Context, work func(*Caller) error) (*Result, error) {
	noise() // is made before the clock starts
	all := &recorder{total: newHistogram(3), began: time.Now()}
	group, calling := errgroup.WithContext(ctx)
	for i := range p.Callers {
		group.Go(func() error {
			c := &Caller{Number: i, sleep: wait.Sleep, tally: tally{recorder: all}, ctx: calling, plan: p}
			defer c.flush()
			return work(c)
		})
	}
	err := group.Wait()
	return all.result(time.Since(all.began).Seconds()), cmp.Or(ctx.Err(), err)
}

// Repeat is Run for callers that have no state of their own.
func (p Plan) Repeat(ctx context.Context, call func(n int) error) (*Result, error) {
	return p.Run(ctx, func(c *Caller) error { return c.Repeat(call) })
}

// Repeat makes the caller's share of the calls, one at a time.
func (c *Caller) Repeat(call func(n int) error) error {
	for now := time.Now(); ; {
		n, due, more := c.next(now)
		if !more || (due.After(now) && !c.sleep(c.ctx, due.Sub(now))) {
			return nil
		}
		c.sent++
		c.Due = due
		err := call(n)
		now = time.Now()
		if err := c.count(due, now, err); err != nil {
			return err
		}
	}
}

// next returns the number of the next call and when it is due, if there is one.
func (c *Caller) next(now time.Time) (n int, due time.Time, more bool) {
	p, due := &c.plan, now
	if p.Rate > 0 {
		burst := max(p.Burst, 1)
		before := (c.sent/burst*p.Callers + c.Number) * burst
		due = c.began.Add(time.Duration(float64(before) / p.Rate * float64(time.Second)))
	}
	if p.Calls > 0 {
		n = c.sent*p.Callers + c.Number
		return n, due, n < p.Calls && c.ctx.Err() == nil
	}
	return rand.IntN(max(p.Records, 1)), due, due.Sub(c.began) < p.Length && c.ctx.Err() == nil
}

// Paced plans numbered calls at a rate. Those that find their caller busy wait, and that counts.
func Paced(rate float64, length time.Duration) Plan {
	return Plan{Callers: 256, Calls: max(1, int(rate*length.Seconds())), Rate: rate}
}

// Delays makes numbered writes, and measures the time from the answer to each until its notification.
// receive waits for notifications and returns their numbers; cancel must make it fail.
func (p Plan) Delays(ctx context.Context, cancel func(), write func(n int) error, receive func() ([]int, error)) (*Result, error) {
	answered, seen := make([]time.Time, p.Calls), make(map[int]time.Time, p.Calls)
	group, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, cancel)
	group.Go(func() error {
		_, err := p.Repeat(ctx, func(n int) error {
			defer func() { answered[n] = time.Now() }()
			return write(n)
		})
		return err
	})
	group.Go(func() (err error) {
		for len(seen) < p.Calls && err == nil {
			var numbers []int
			numbers, err = receive()
			for _, n := range numbers {
				seen[n] = time.Now()
			}
		}
		return err
	})
	err := group.Wait()
	delays := recorder{total: newHistogram(3)}
	for n, at := range answered {
		record(delays.total, seen[n].Sub(at))
	}
	return delays.result(float64(p.Calls) / p.Rate), err
}

// Turns yields the contestants in their order for a round. Every other round is reversed,
// because whoever comes second finds the disk and the caches as the first left them.
func Turns[T any](round int, contestants []T) iter.Seq2[int, T] {
	if round%2 == 0 {
		return slices.All(contestants)
	}
	return slices.Backward(contestants)
}
