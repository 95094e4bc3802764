package auth

import "context"

type callerKey struct{}

// WithCaller returns a context that records c as the caller on whose behalf the work is done.
func WithCaller(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns the caller that WithCaller stored in ctx, or Server if there is none.
func CallerOf(ctx context.Context) *Caller {
	if c, given := ctx.Value(callerKey{}).(*Caller); given {
		return c
	}
	return Server
}
