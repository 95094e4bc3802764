package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	jsonv2 "github.com/go-json-experiment/json"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// TableAPI returns the handler for the HTTP API requests that create, list and drop tables and indexes. The
// records API calls it, and must already have validated the URL and rejected requests from web pages. The
// handler lives in this package because it needs a client that is logged in as the caller.
func (c *Console) TableAPI() http.Handler {
	const table = API + "tables/{table}"
	mux := http.NewServeMux()
	for pattern, serve := range map[string]tableEndpoint{
		"GET " + API + "tables": (*tableCall).listTables,
		"GET " + table:          (*tableCall).getTable,
		"PUT " + table:          (*tableCall).createTable,
		"DELETE " + table:       (*tableCall).dropTable,

		"GET " + table + "/indexes":            (*tableCall).listIndexes,
		"GET " + table + "/indexes/{index}":    (*tableCall).getIndex,
		"PUT " + table + "/indexes/{index}":    (*tableCall).createIndex,
		"DELETE " + table + "/indexes/{index}": (*tableCall).dropIndex,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			result, err := c.callTableAPI(r, serve)
			switch {
			case err != nil:
				status, code := classify(err)
				answer(w, status, map[string]string{"code": code, "error": err.Error()})
			case result == nil:
				w.WriteHeader(http.StatusNoContent)
			default:
				answer(w, http.StatusOK, result)
			}
		})
	}
	return mux
}

// A tableEndpoint handles one TableAPI request. It returns the value to send as JSON, or nil for an empty
// response.
type tableEndpoint func(*tableCall, context.Context) (any, error)

// tableCall holds the state of one TableAPI request.
type tableCall struct {
	http         *http.Request
	admin        *admin.Admin
	client       *client.Client
	table, index string
	settings     []string // the settings that the request changes, for the audit log
}

// errRemoteChange is returned when another machine tries to change a table or an index through the HTTP API, and
// the cluster does not require logins. The console applies the same rule to browsers. Without the rule, a caller
// that can reach only the replica servers could make changes that otherwise require access to the meta servers.
var errRemoteChange = errors.New("this cluster has no logins, so tables and indexes can be changed over HTTP only " +
	"from the server's own machine, and not through a proxy: use the shell, or secure the cluster and log in")

func (c *Console) callTableAPI(r *http.Request, serve tableEndpoint) (_ any, err error) {
	call := &tableCall{http: r, table: r.PathValue("table"), index: r.PathValue("index")}
	changes := r.Method != http.MethodGet && r.Method != http.MethodHead
	v, err := c.logins.who(r)
	defer func() {
		if changes || isRefusal(err) {
			e := auth.Event{Call: r.Method + " " + r.URL.Path, Table: call.table, Settings: call.settings, Err: err}
			c.logins.log.write(r, v, e)
		}
	}()
	if errors.Is(err, errNoLogin) {
		return nil, fmt.Errorf("%w, with a password or a token: client certificates are not accepted for this request", err)
	}
	if err != nil {
		return nil, err
	}
	if changes && v.mayChange(r) != nil {
		return nil, errRemoteChange
	}
	conn, err := v.connect(r.Context())
	if err != nil {
		return nil, err
	}
	call.client, call.admin = conn, admin.New(conn)
	return serve(call, r.Context())
}

// maxDefinition is the maximum size of a request body that defines a table or an index.
const maxDefinition = 1 << 20

// decode parses the JSON request body into the given value. An empty body is allowed.
func (c *tableCall) decode(into any) error {
	body, err := io.ReadAll(http.MaxBytesReader(nil, c.http.Body, maxDefinition))
	if err == nil && len(body) > 0 {
		err = jsonv2.Unmarshal(body, into, jsonv2.RejectUnknownMembers(true))
	}
	if wrong, ok := errors.AsType[*jsonv2.SemanticError](err); ok { // the original message mentions Go types
		err = fmt.Errorf("the member %q is unknown or has the wrong type; see %sopenapi.yaml", wrong.JSONPointer, API)
	}
	if err != nil {
		return fmt.Errorf("%w: request body: %w", client.ErrInvalidArgument, err)
	}
	return nil
}

var tableFailures = []struct {
	kind   error
	status int
	code   string
}{
	{errNoLogin, http.StatusUnauthorized, "unauthenticated"},
	{admin.ErrTableExists, http.StatusConflict, "exists"},
	{admin.ErrIndexExists, http.StatusConflict, "exists"},
	{client.ErrTableReplaced, http.StatusConflict, "table_replaced"},
	{client.ErrTableNotFound, http.StatusNotFound, "no_table"},
	{client.ErrNoIndex, http.StatusNotFound, "no_index"},
	{errRemoteChange, http.StatusForbidden, "forbidden"},
	{client.ErrDenied, http.StatusForbidden, "forbidden"},
	{client.ErrDisabled, http.StatusForbidden, "denied_by_table"},
	{client.ErrInvalidArgument, http.StatusBadRequest, "invalid"},
	{client.ErrNotSupported, http.StatusNotImplemented, "not_supported"},
	{client.ErrDiskFull, http.StatusInsufficientStorage, "no_space"},
}

// classify maps an error to the HTTP API's status and error code.
func classify(err error) (status int, code string) {
	if admin.IsUnknownOutcome(err) || client.IsUnknownOutcome(err) {
		return http.StatusGatewayTimeout, "outcome_unknown"
	}
	for _, f := range tableFailures {
		if errors.Is(err, f.kind) {
			return f.status, f.code
		}
	}
	return http.StatusServiceUnavailable, "unavailable"
}
