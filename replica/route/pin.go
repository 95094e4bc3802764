package route

import (
	"context"

	"github.com/arionkv/arion/auth"
)

// FindNumbered is FindTable for a client that knows the number of the table which it means. If ref stands for another
// table, the error satisfies IsReplaced.
func (rt *Router) FindNumbered(ctx context.Context, who *auth.Caller, ref TableRef, n int64) (*Description, error) {
	t, err := rt.FindTable(ctx, who, ref)
	if err == nil && t.Number != n { // the client may know of a swap before this server
		t, err = rt.RefindTable(ctx, who, ref)
	}
	if err == nil && t.Number != n {
		return nil, errReplaced
	}
	return t, err
}
