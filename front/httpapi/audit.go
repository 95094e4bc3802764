package httpapi

import (
	"context"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/replica/route"
)

// callName is the request's method and path, without the keys of a record.
func (r *request) callName() string {
	path := r.http.URL.EscapedPath()
	table, rest, _ := strings.Cut(strings.TrimPrefix(path, listen.RecordsPath), "/")
	if strings.HasPrefix(rest, "records/") {
		path = listen.RecordsPath + table + "/records"
	}
	return r.http.Method + " " + path
}

// auditRefusal logs a request that is refused before it reaches the router.
func (r *request) auditRefusal(err error) {
	r.gate.Guard().Audit(r.who, auth.Event{Remote: r.http.RemoteAddr, Call: r.callName(), Table: r.table, Err: err})
}

// nameForAudit names a request that the router is going to refuse. Others are spared the cost.
func (r *request) nameForAudit(ctx context.Context) context.Context {
	if r.gate.Guard().May(r.who, 0, r.table) == nil {
		return ctx
	}
	return route.WithCallName(ctx, r.callName())
}
