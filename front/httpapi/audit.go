package httpapi

import (
	"context"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/replica/route"
)

// callName returns the request's method and path for the audit log. Record keys are removed from the path.
func (r *request) callName() string {
	path := r.http.URL.EscapedPath()
	table, rest, _ := strings.Cut(strings.TrimPrefix(path, listen.RecordsPath), "/")
	if strings.HasPrefix(rest, "records/") {
		path = listen.RecordsPath + table + "/records"
	}
	return r.http.Method + " " + path
}

// auditRefusal writes an audit log entry for a request that is rejected before it reaches the router.
func (r *request) auditRefusal(err error) {
	r.gate.Guard().Audit(r.who, auth.Event{Remote: r.http.RemoteAddr, Call: r.callName(), Table: r.table, Err: err})
}

// nameForAudit adds the request's name to ctx for the audit log, if the router is going to deny the request.
// Allowed requests skip this to avoid the cost.
func (r *request) nameForAudit(ctx context.Context) context.Context {
	if r.gate.Guard().May(r.who, 0, r.table) == nil {
		return ctx
	}
	return route.WithCallName(ctx, r.callName())
}
