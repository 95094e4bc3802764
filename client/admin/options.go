package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/timeouts"
)

// Options adjust how an Admin works.
type Options struct {
	// Timeout bounds each text command, and each step of an operation that has many, such as a restore
	// or a wait. The context bounds the whole. The default is 5 s.
	Timeout time.Duration
	// Progress is given a sentence whenever such an operation gets further. It may be nil.
	Progress func(text string)
	// Metas are the meta servers to try first after the leader. The default is those of the client.
	Metas []string
}

const (
	defaultTimeout = 5 * time.Second
	// pollInterval is how often a job is asked about.
	pollInterval = 500 * time.Millisecond
	// conditionWait bounds a wait for something that a person or another cluster has to do.
	conditionWait = 30 * time.Minute
)

// With returns an Admin on the same client with other options. Closing it does nothing.
func (a *Admin) With(o Options) *Admin { return &Admin{c: a.c, o: &o, pins: a.pins} }

func (a *Admin) timeout() time.Duration { return cmp.Or(a.o.Timeout, defaultTimeout) }

// step runs one step of a long operation.
func (a *Admin) step(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, a.timeout())
	defer cancel()
	return f(ctx)
}

func (a *Admin) say(format string, args ...any) {
	if a.o.Progress != nil {
		a.o.Progress(fmt.Sprintf(format, args...))
	}
}

// lastingRefusal is how long polls must be refused for a right to count as missing. A server that has just started
// refuses everybody until it has the rules.
const lastingRefusal = 5 * time.Second

// until polls done until it returns true, for at most conditionWait. Each poll is one step. A poll
// that fails counts as false, since servers restart during these waits, but a missing right ends the wait.
// what is reported once, if there is any waiting, and begins the error.
func (a *Admin) until(ctx context.Context, what string, done func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, conditionWait)
	defer cancel()
	var refusedSince time.Time
	for said := false; ; said = true {
		one, stop := context.WithTimeout(ctx, a.timeout())
		ok, err := done(one)
		stop()
		switch {
		case !errors.Is(err, client.ErrDenied):
			refusedSince = time.Time{}
		case refusedSince.IsZero():
			refusedSince = time.Now()
		case time.Since(refusedSince) >= lastingRefusal:
			return fmt.Errorf("%s: %w", what, err)
		}
		if ok && err == nil {
			return nil
		}
		if !said {
			a.say("%s", what)
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return timeouts.Expose(fmt.Errorf("%s: %w", what, err))
		}
	}
}

// sleep waits for d, or returns the error of ctx if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
