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

// Options configure an Admin.
type Options struct {
	// Timeout limits each text command, and each step of a multi-step operation such as a restore or a wait.
	// The operation as a whole is limited only by its context. The default is 5 s.
	Timeout time.Duration
	// Progress, if not nil, is called with a message whenever a multi-step operation makes progress.
	Progress func(text string)
	// Metas are the meta servers to try first after the leader. The default is the client's meta servers.
	Metas []string
}

const (
	defaultTimeout = 5 * time.Second
	// pollInterval is the longest interval at which the status of a job is polled.
	pollInterval = 500 * time.Millisecond
	// conditionWait is the maximum time to wait for an action by an operator or another cluster.
	conditionWait = 30 * time.Minute
)

// With returns an Admin that shares the same client but uses different options. Closing the returned Admin
// has no effect.
func (a *Admin) With(o Options) *Admin { return &Admin{c: a.c, o: &o, pins: a.pins} }

func (a *Admin) timeout() time.Duration { return cmp.Or(a.o.Timeout, defaultTimeout) }

// step runs one step of a multi-step operation, with Options.Timeout applied.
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

// lastingRefusal is how long a polling loop tolerates continuous "access denied" errors before it concludes that
// the caller lacks a right. The delay is needed because a server that has just started denies all requests until
// it has received the access rules.
const lastingRefusal = 5 * time.Second

// until polls a condition until it is true, for at most conditionWait. Each poll calls the function done, with
// Options.Timeout applied. A failed poll counts as false, because servers restart during these waits, but a
// persistent lack of rights stops the wait.
//
// The argument "what" describes the wait. It is reported once as progress if the first poll returns false, and
// is also the prefix of any error.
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
		case time.Since(refusedSince) >= lastingRefusal || isRejectedLogin(err):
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

// sleep waits for d. If ctx is done first, it returns the context's error.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
