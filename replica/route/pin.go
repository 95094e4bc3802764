package route

import (
	"context"

	"github.com/arionkv/arion/auth"
)

// FindNumbered is like FindTable, for a client that knows the number n of the table it wants. If ref resolves
// to a different table, the error satisfies IsReplaced.
func (rt *Router) FindNumbered(ctx context.Context, who *auth.Caller, ref TableRef, n int64) (*Description, error) {
	t, err := rt.FindTable(ctx, who, ref)
	if err != nil {
		return nil, err
	}
	if err := rt.checkNumber(ctx, t, n); !IsReplaced(err) {
		return t, err
	}
	t, err = rt.RefindTable(ctx, who, ref) // the client may have learnt of a swap before this server did
	if err != nil {
		return nil, err
	}
	return t, rt.checkNumber(ctx, t, n)
}

// checkNumber returns errReplaced if t's number is not want, or if t no longer exists.
func (rt *Router) checkNumber(ctx context.Context, t *Description, want int64) error {
	number, err := rt.NumberOf(ctx, t)
	if err == nil && number != want {
		return errReplaced
	}
	return err
}
