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
	all := &recorder{total: newHistogram(), began: time.Now()}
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
		before := c.sent*p.Callers + c.Number
		due = c.began.Add(time.Duration(float64(before) / p.Rate * float64(time.Second)))
	}
	if p.Calls > 0 {
		n = c.sent*p.Callers + c.Number
		return n, due, n < p.Calls && c.ctx.Err() == nil
	}
	return rand.IntN(max(p.Records, 1)), due, due.Sub(c.began) < p.Length && c.ctx.Err() == nil
}

// Turns yields the contestants in their order for a round. Every other round is reversed,
// because whoever comes second finds the disk and the caches as the first left them.
func Turns[T any](round int, contestants []T) iter.Seq2[int, T] {
	if round%2 == 0 {
		return slices.All(contestants)
	}
	return slices.Backward(contestants)
}
