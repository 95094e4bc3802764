// Package console is the web console: pages that every server shows at /console, and
// the JSON calls behind them, which scripts may use as well.
//
// It knows nothing of its own. What is wrong, how busy and how large things are, says
// package ops; everything else, and every change, is a command of the shell. The pages
// are plain files in web, and load nothing from elsewhere.
//
// # Requests
//
// Package cmd/arion/server creates one Console per server. It has no access to that server's
// internals and reaches the cluster through the ordinary client, with the credentials of the user
// who logged in.
//
// A request first passes the cross-site checks in right.go. Calls that need the cluster are then
// mapped to a visitor, which holds one login's connections (visitor.go). The overview (cluster.go)
// is computed from cached surveys (look.go), history.go, heat.go and changes.go serve the charts,
// the heat map and the change feed, and run.go executes shell commands from an allowlist.
package console

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/command"
)

//go:embed web
var web embed.FS

// Path is where a server shows the console.
const Path = "/console/"

// API is where it answers the JSON calls.
const API = "/api/v1/"

// timeout bounds one question to the meta servers.
const timeout = 3 * time.Second

// Console is the handler of all below Path and API.
type Console struct {
	mux    *http.ServeMux
	logins logins
}

// New returns the console for the cluster with the given meta servers. It does no I/O; connections
// are made on first use. authority is the path of the cluster's CA certificate if the cluster
// requires authentication. If it is empty, there is no login.
func New(metas []string, authority string) *Console {
	return Following(func() []string { return metas }, authority)
}

// Following is New for meta servers that may be replaced: each new connection asks for them.
func Following(metas func() []string, authority string) *Console {
	c := &Console{mux: http.NewServeMux(), logins: logins{metas: metas, authority: authority, visitors: map[string]*visitor{}}}
	c.logins.open = func(ctx context.Context, proof command.Proof) (*client.Client, error) {
		return client.Open(ctx, metas(), proof.Options()...)
	}
	pages, _ := fs.Sub(web, "web") // fails for a malformed name only
	c.mux.Handle("GET "+Path, http.StripPrefix(Path, fresh(http.FileServerFS(pages))))
	c.mux.Handle("GET "+API+"openapi.yaml", http.StripPrefix(API, fresh(http.FileServerFS(pages))))
	c.mux.HandleFunc(API+"tables", misdirected)
	c.mux.HandleFunc(API+"tables/", misdirected)
	for _, r := range c.routes() {
		c.mux.HandleFunc(r.method+" "+API+r.name, r.serve)
	}
	return c
}

// route is one call of the API; web/openapi.yaml describes each.
type route struct {
	method, name string
	serve        http.HandlerFunc
}

func (c *Console) routes() []route {
	return []route{
		{"GET", "settings", settings},
		{"POST", "login", c.logins.login},
		{"POST", "logout", c.logins.logout},
		{"GET", "cluster", c.asVisitor((*visitor).cluster)},
		{"GET", "heat", c.asVisitor((*visitor).heat)},
		{"GET", "history", c.asVisitor((*visitor).history)},
		{"GET", "changes", c.asVisitor((*visitor).changes)},
		{"POST", "run", c.asVisitor((*visitor).run)},
		{"POST", "complete", c.asVisitor((*visitor).complete)},
	}
}

// misdirected answers requests for records on a meta server. A replica server takes them before they
// reach its console.
func misdirected(w http.ResponseWriter, _ *http.Request) {
	answer(w, http.StatusMisdirectedRequest, map[string]string{
		"code":  "wrong_server",
		"error": "this is a meta server; send requests for records to any replica server (see arion node list)",
	})
}

// asVisitor wraps a handler so that it runs on behalf of the request's user. It responds with 401
// if the credentials are missing or wrong, and with 502 if they cannot be checked.
func (c *Console) asVisitor(serve func(*visitor, http.ResponseWriter, *http.Request)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v, err := c.logins.who(r)
		if err != nil {
			refuseLogin(w, err)
			return
		}
		serve(v, w, r)
	}
}

// policy lets pages load what the server itself gives, and nobody frame them.
const policy = "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// ServeHTTP implements http.Handler. The security headers and the cross-site checks apply to the
// static pages as well as to the API.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Referrer-Policy", "no-referrer")
	if err := c.mayRead(r); err != nil {
		refuse(w, http.StatusForbidden, err)
		return
	}
	c.mux.ServeHTTP(w, r)
}

// fresh makes browsers revalidate a file on every use. Embedded files have no modification time,
// and a cached script from the previous release must not run against an upgraded server.
func fresh(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-cache")
		h.ServeHTTP(w, r)
	})
}

// Close closes the connections of all visitors. The HTTP server must have stopped calling the
// console.
func (c *Console) Close() { c.logins.close() }

// answer writes v as JSON.
func answer(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the browser may be gone, which concerns nobody
}

// statusOf returns the status of a failed read from the cluster. Monitoring counts a 502 as a failure
// of the servers, so the caller's own mistakes get a 4xx status.
func statusOf(err error) int {
	switch {
	case errors.Is(err, errHidden), errors.Is(err, client.ErrDenied):
		return http.StatusForbidden
	case errors.Is(err, client.ErrTableNotFound), errors.Is(err, client.ErrNotFound):
		return http.StatusNotFound
	case errors.Is(err, client.ErrInvalidArgument):
		return http.StatusBadRequest
	}
	return http.StatusBadGateway
}

// refuse answers with the reason.
func refuse(w http.ResponseWriter, status int, err error) {
	answer(w, status, map[string]string{"error": err.Error()})
}
