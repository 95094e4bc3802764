// Package wait blocks background work for no longer than its context lasts.
package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or as soon as ctx ends. It reports whether ctx is still alive.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// minPoll is the shortest pause of a polling loop.
const minPoll = 5 * time.Millisecond

// PollDelay returns the next pause of a loop that has polled since began. The pause is an eighth of that time, up to
// most, so that a short job is noticed at once, and a long one is not polled often.
func PollDelay(began time.Time, most time.Duration) time.Duration {
	return min(max(time.Since(began)/8, minPoll), most)
}

// IsClosed reports whether a channel on which nothing is sent has been closed. It does not block.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Callback starts an asynchronous call and returns the error that it reports, or that of ctx. The
// call may report after Callback has returned; that never blocks.
//
// done must be called at most once. The end of ctx does not cancel the call, so its outcome is then
// unknown.
func Callback(ctx context.Context, call func(done func(error))) error {
	done := make(chan error, 1)
	call(func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// CallbackWithin is Callback with a timeout.
func CallbackWithin(ctx context.Context, timeout time.Duration, call func(done func(error))) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return Callback(ctx, call)
}
