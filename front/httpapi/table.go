package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/replica/route"
)

// tableAttempts bounds how often a request starts over because its table has been replaced.
const tableAttempts = 3

func (r *request) findTable(ctx context.Context) (*route.Description, error) {
	t, err := r.router.FindTable(ctx, r.who, route.Named(r.table))
	if err != nil {
		return nil, fromGate(err)
	}
	return t, nil
}

// onOneTable runs work of several calls, none of which may reach another table than the others. If work returns
// errTableReplaced, it must have changed nothing. It then starts over on the table that has the name now, unless the
// client has given a table_id.
func (r *request) onOneTable(ctx context.Context, work func(*route.Description) error) error {
	given := r.tableID != 0
	find := r.router.FindTable
	for attempt := 1; ; attempt++ {
		t, err := find(ctx, r.who, route.Named(r.table))
		if err != nil {
			return fromGate(err)
		}
		find = r.router.RefindTable
		if !given {
			r.tableID = t.ID
		}
		err = work(t)
		if given || !errors.Is(err, errTableReplaced) {
			return err
		}
		if attempt < tableAttempts {
			continue
		}
		if r.params["cursor"] != "" { // it belongs to the former table
			return err
		}
		return errUnavailable.because("the table keeps being replaced; try again")
	}
}

// administers returns the endpoint of a request about tables or indexes as such.
func administers(needs acl.Rights, params ...string) endpoint {
	return takes(func(r *request, ctx context.Context) error { return r.administer(ctx, needs) }, params)
}

// checkRights comes before the check of the meta servers, which see this server's address in place of the caller's.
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
		return errNotSupported.because("this server does not administer tables")
	}
	if hasPrecondition(r.http) {
		return errInvalid.because("only records have versions, so this request cannot have a condition")
	}
	if r.http.Method != http.MethodPut {
		if err := r.refuseBody(); err != nil {
			return err
		}
	}
	r.w.Header().Set(releaseHeader, version.Release)
	r.admin.ServeHTTP(r.w, r.http.WithContext(ctx))
	return nil
}
