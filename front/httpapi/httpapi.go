// Package httpapi serves the records of hash-key/sort-key tables over HTTP, under /api/v1/tables/.
// docs/reference/http.md documents the API, and console/web/openapi.yaml is its OpenAPI specification.
//
// Each request is translated to one or more router calls. The router finds the table, forwards the call to
// the leader, and applies access control, quotas and audit logging, as it does for every other protocol.
package httpapi

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
)

// Options configures a Handler.
type Options struct {
	Gate   *gate.Gate
	Router *route.Router
	// Now returns the cluster time, which is used to compute expiry times from TTLs.
	Now func() time.Time
	// ClusterID returns the id of the server's cluster, or 0 while it is unknown. If it is nil, the id is always unknown.
	ClusterID func() int64
	// MaxBytes limits the total memory used by all requests and responses in progress.
	MaxBytes int64
	// Admin, if set, handles the requests that create, list and drop tables and indexes.
	Admin http.Handler
}

// Handler serves the HTTP API for records. It must receive requests before any http.ServeMux does, because a
// ServeMux redirects a path with an empty segment to a cleaned path, which refers to a different record.
type Handler struct {
	gate   *gate.Gate
	router *route.Router
	now    func() time.Time
	memory *semaphore.Weighted
	admin  http.Handler

	clusterID func() int64

	maxBytes int64 // capacity of the memory semaphore
	uploads  uploads

	gateway   *gateway.Gateway
	delegates auth.Delegates // identities of clients whose calls other servers forward here
}

// New returns a Handler.
func New(o Options) *Handler {
	maxBytes := max(o.MaxBytes, 2*maxBody) // the largest request must fit
	h := &Handler{gate: o.Gate, router: o.Router, now: o.Now, admin: o.Admin, maxBytes: maxBytes}
	h.clusterID = o.ClusterID
	if h.clusterID == nil {
		h.clusterID = func() int64 { return 0 }
	}
	h.gateway = gateway.New(o.Gate, o.Router, maxBytes)
	h.memory = semaphore.NewWeighted(maxBytes)
	o.Router.Answer(feedTopic, h.answerFeedCall)
	return h
}

// Before returns a handler that serves the records API and passes all other paths to next.
func (h *Handler) Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, listen.RecordsPath) || r.URL.Path == tablesPath {
			h.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	ctx := r.Context()
	if r.Method != http.MethodGet && r.Method != http.MethodHead { // complete a write even if the client disconnects
		ctx = context.WithoutCancel(ctx)
	}
	limited, cancel := gateway.WithRequestTimeout(ctx)
	defer cancel()
	req := &request{Handler: h, w: w, http: r}
	defer req.releaseMemory()
	if err := req.serve(limited); err != nil {
		writeError(w, err)
	}
}

// serve validates a request, running the cheapest checks first, and then calls its endpoint. The body is read
// last, so that an unauthorised caller cannot make the server buffer one.
func (r *request) serve(ctx context.Context) error {
	if err := refuseWebPages(r.http, r.gate.Guard().On()); err != nil {
		return err
	}
	cluster := r.clusterID()
	if err := checkCluster(r.http.Header, cluster); err != nil {
		return err
	}
	if err := r.authenticate(); err != nil {
		return err
	}
	if cluster != 0 {
		r.w.Header().Set(clusterHeader, strconv.FormatInt(cluster, 10))
	}
	var slot auth.Slot // a request in progress counts towards its user's connection limit
	if err := r.gate.Guard().Occupy(&slot, r.who); err != nil {
		return errThrottled.because("too many concurrent requests from this user: %v", err)
	}
	defer r.gate.Guard().Vacate(&slot)
	e, err := r.route()
	if err != nil {
		return err
	}
	if err := r.params.allowOnly(e.params); err != nil {
		return err
	}
	if err := refuseEmptyFlags(r.http.URL.RawQuery); err != nil {
		return err
	}
	if err := r.takeIdempotencyKey(); err != nil {
		return err
	}
	if err := r.reserveMemory(ctx); err != nil {
		return err
	}
	if e.members != nil {
		if err := r.takeMembers(e.members); err != nil {
			return err
		}
	}
	if err := r.takeCommonParams(); err != nil {
		return err
	}
	return e.serve(r, r.nameForAudit(ctx))
}

// takeCommonParams parses the parameters that have the same meaning on every endpoint that accepts them.
func (r *request) takeCommonParams() error {
	maxAge, maxAgeErr := r.params.integer("max_age_ms", 0, 0, math.MaxInt32)
	tableID, tableIDErr := r.params.integer("table_id", 0, 1, math.MaxInt32)
	base64, base64Err := r.params.flag("base64")
	documents, documentsErr := r.params.flag("documents")
	if err := cmp.Or(maxAgeErr, tableIDErr, base64Err, documentsErr); err != nil {
		return err
	}
	r.maxAge = time.Duration(maxAge) * time.Millisecond
	r.tableID = int32(tableID)
	r.form = form{base64: base64, documents: documents}
	return r.takeWriteID()
}

// authenticate identifies the caller and sets r.who. An Authorization header takes precedence over the
// connection's client certificate or address.
func (r *request) authenticate() error {
	guard, conn := r.gate.Guard(), listen.ConnOf(r.http)
	if guard.Starting() {
		return fromGateway(gateway.ErrStarting)
	}
	r.who = guard.Connected(conn)
	if header := r.http.Header.Get("Authorization"); header != "" && guard.On() {
		who, err := r.gateway.LogIn(conn, header)
		if errors.Is(err, gateway.Forbidden) {
			return errForbidden.because("%v: use https", err)
		}
		if err != nil {
			return fromGateway(err)
		}
		r.who = who
	}
	if guard.Stranger(r.who) {
		r.auditRefusal(acl.ErrRefused)
		return errUnauthenticated.because("this cluster requires a login: send a user and password, a token or a client certificate, over https")
	}
	return nil
}

// route parses the URL and returns the endpoint for the request's method.
func (r *request) route() (endpoint, error) {
	methods, err := r.parseURL()
	if err != nil {
		return endpoint{}, err
	}
	method := r.http.Method
	if method == http.MethodHead { // net/http drops the body
		method = http.MethodGet
	}
	e, ok := methods[method]
	if !ok {
		allowed := strings.Join(slices.Sorted(maps.Keys(methods)), ", ")
		r.w.Header().Set("Allow", allowed)
		return e, errMethod.because("this resource supports %s, not %s", allowed, r.http.Method)
	}
	return e, nil
}
