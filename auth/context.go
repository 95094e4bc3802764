package auth

import "context"

type callerKey struct{}

// WithCaller says for whom the work under the returned context is done.
func WithCaller(ctx context.Context, c *Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

// CallerOf returns what WithCaller was given, or Server if it was not called.
func CallerOf(ctx context.Context) *Caller {
	if c, given := ctx.Value(callerKey{}).(*Caller); given {
		return c
	}
	return Server
}
