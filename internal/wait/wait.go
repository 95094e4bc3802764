// Package wait blocks background work for no longer than its context lasts.
package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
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
