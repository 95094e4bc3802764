package httpapi

import (
	"context"
	"net/http"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/replica/route"
)

// onOneTable runs the given function, and ensures that all calls made by the function go to the same table, even
// if tables are swapped in the meantime; see gateway.Request.OnOneTable.
func (r *request) onOneTable(ctx context.Context, work func(*route.Description) error) error {
	shared := r.shared()
	return fromGateway(shared.OnOneTable(ctx, r.params["cursor"] != "", func(t *route.Description) error {
		r.tableID = shared.TableID
		return work(t)
	}))
}

// administers returns an endpoint for creating, listing or dropping tables or indexes. The endpoint requires the
// client to have the given rights.
func administers(needs acl.Rights, params ...string) endpoint {
	return takes(func(r *request, ctx context.Context) error { return r.administer(ctx, needs) }, params)
}

// checkRights verifies that the client has the given rights. The meta servers also check rights, but they see
// this server's address instead of the client's, so the check must be made here first.
func (r *request) checkRights(needs acl.Rights) error {
	guard := r.gate.Guard()
	if r.table == "" && guard.MayAnywhere(r.who, needs) {
		return nil
	}
	if err := guard.May(r.who, needs, r.table); err != nil {
		r.auditRefusal(err)
		return errForbidden.because("%v", err)
	}
	return nil
}

func (r *request) administer(ctx context.Context, needs acl.Rights) error {
	if err := r.checkRights(needs); err != nil {
		return err
	}
	if r.admin == nil {
		return errNotSupported.because("this server does not support table administration")
	}
	if hasPrecondition(r.http) {
		return errInvalid.because("this request cannot be conditional, because only records have versions")
	}
	if r.http.Method != http.MethodPut {
		if err := r.refuseBody(); err != nil {
			return err
		}
	}
	r.admin.ServeHTTP(r.w, r.http.WithContext(ctx))
	return nil
}
