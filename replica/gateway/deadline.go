package gateway

import (
	"context"
	"sync"
	"time"
)

// WithRequestTimeout returns a context that expires RequestTimeout from now. The parent must not have a
// deadline.
func WithRequestTimeout(parent context.Context) (context.Context, context.CancelFunc) {
	d := &lazyDeadline{parent: parent, end: time.Now().Add(RequestTimeout)}
	return d, d.cancel
}

// lazyDeadline is a cheaper context.WithDeadline for a parent without a deadline. It creates the real
// context, with its timer and channels, only when Done is called or the context has ended. Most requests
// never need it.
type lazyDeadline struct {
	parent context.Context
	end    time.Time

	mu        sync.Mutex
	cancelled bool
	started   context.Context
	stop      context.CancelFunc
}

func (d *lazyDeadline) Deadline() (time.Time, bool) { return d.end, true }

func (d *lazyDeadline) Done() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.startLocked().Done()
}

func (d *lazyDeadline) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.cancelled && d.parent.Err() == nil && time.Until(d.end) > 0 {
		return nil
	}
	return d.startLocked().Err()
}

// Value delegates to the real context once it exists. This lets package context find it, so that a derived
// context needs no goroutine.
func (d *lazyDeadline) Value(key any) any {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.started != nil {
		return d.started.Value(key)
	}
	return d.parent.Value(key)
}

func (d *lazyDeadline) startLocked() context.Context {
	if d.started == nil {
		d.started, d.stop = context.WithDeadline(d.parent, d.end)
		if d.cancelled {
			d.stop()
		}
	}
	return d.started
}

func (d *lazyDeadline) cancel() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cancelled = true
	if d.stop != nil {
		d.stop()
	}
}
