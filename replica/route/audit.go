package route

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
)

type callNameKey struct{}

// WithCallName sets the name under which the audit log records a request that FindTable rejects. The default
// is "find table".
func WithCallName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, callNameKey{}, name)
}

// auditLookup writes an audit log entry if a table lookup failed because the caller has no rights on the
// table. Such a request never reaches the gate, which would otherwise log it.
func (rt *Router) auditLookup(ctx context.Context, who *auth.Caller, ref TableRef, failure error) {
	if !errors.Is(failure, kv.ErrForbidden) && !errors.Is(failure, ErrNoTable) {
		return
	}
	table := ref.Value
	if ref != Named(table) {
		t, _ := rt.lookUp(ref, time.Now())
		if t == nil {
			return
		}
		table = t.Name
	}
	guard := rt.gate.Guard()
	if err := guard.May(who, 0, table); err != nil {
		call, _ := ctx.Value(callNameKey{}).(string)
		guard.Audit(who, auth.Event{Remote: who.Address(), Call: cmp.Or(call, "find table"), Table: table, Err: err})
	}
}
