package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/arionkv/arion/replica/gateway"
)

// failure is the body of an error response. Code is meant for programs, and Message for humans.
type failure struct {
	Status  int    `json:"-"`
	Code    string `json:"code"`
	Message string `json:"error"`
	// At is the JSON pointer to the condition or operation that caused a transaction to fail.
	At string `json:"at,omitempty"`
	// ID identifies a transaction whose outcome is unknown.
	ID string `json:"id,omitempty"`
}

func (f failure) Error() string { return f.Message }

// Unwrap returns the error code as a gateway.Code, so that package gateway can match it with errors.Is.
func (f failure) Unwrap() error { return gateway.Code(f.Code) }

// because returns a copy of f with the formatted message.
func (f failure) because(format string, args ...any) error {
	f.Message = fmt.Sprintf(format, args...)
	return f
}

// All of these errors guarantee that nothing was written, except errOutcomeUnknown and errInternal.
var (
	errInvalid         = failure{Status: http.StatusBadRequest, Code: "invalid"}
	errUnauthenticated = failure{Status: http.StatusUnauthorized, Code: "unauthenticated"}
	errForbidden       = failure{Status: http.StatusForbidden, Code: "forbidden"}
	errDenied          = failure{Status: http.StatusForbidden, Code: "denied_by_table"}
	errNoResource      = failure{Status: http.StatusNotFound, Code: "no_resource"}
	errNoTable         = failure{Status: http.StatusNotFound, Code: "no_table"}
	errNoRecord        = failure{Status: http.StatusNotFound, Code: "no_record", Message: "there is no such record"}
	errNoGroup         = failure{Status: http.StatusNotFound, Code: "no_group"}
	errNoIndex         = failure{Status: http.StatusBadRequest, Code: "no_index"}
	errIndexNotReady   = failure{Status: http.StatusServiceUnavailable, Code: "index_not_ready"}
	errNotUpdated      = failure{Status: http.StatusConflict, Code: "not_updated"}
	errFenced          = failure{Status: http.StatusConflict, Code: "fenced", Message: "the worker has lost its " +
		"share of the feed, and its uncommitted changes will be delivered again; poll for a new share"}
	errChangesLost = failure{Status: http.StatusGone, Code: "changes_lost"}
	errUntimely    = failure{Status: http.StatusConflict, Code: "untimely"}
	errMethod      = failure{Status: http.StatusMethodNotAllowed, Code: "wrong_method"}
	errNotANumber  = failure{Status: http.StatusConflict, Code: "not_a_number",
		Message: "the value is not an integer, or the sum does not fit in 64 bits"}
	errCancelled = failure{Status: http.StatusConflict, Code: "cancelled",
		Message: "this transaction id was cancelled because its outcome was queried first; use a different id"}
	errPrecondition = failure{Status: http.StatusPreconditionFailed, Code: "precondition_failed",
		Message: "the record's version does not match the condition"}
	errTooLarge       = failure{Status: http.StatusRequestEntityTooLarge, Code: "too_large"}
	errEncoding       = failure{Status: http.StatusUnsupportedMediaType, Code: "unsupported_encoding"}
	errThrottled      = failure{Status: http.StatusTooManyRequests, Code: "throttled"}
	errInternal       = failure{Status: http.StatusInternalServerError, Code: "internal"}
	errNotSupported   = failure{Status: http.StatusNotImplemented, Code: "not_supported"}
	errUnavailable    = failure{Status: http.StatusServiceUnavailable, Code: "unavailable"}
	errOutcomeUnknown = failure{Status: http.StatusGatewayTimeout, Code: "outcome_unknown"}
	errNoSpace        = failure{Status: http.StatusInsufficientStorage, Code: "no_space"}
)

var errTableReplaced = failure{Status: http.StatusConflict, Code: "table_replaced",
	Message: gateway.ErrReplaced.Error()}

var failureOfCode = map[gateway.Code]failure{
	gateway.Invalid: errInvalid, gateway.Unauthenticated: errUnauthenticated, gateway.Forbidden: errForbidden,
	gateway.Denied: errDenied, gateway.NoTable: errNoTable, gateway.TableReplaced: errTableReplaced,
	gateway.NoIndex: errNoIndex, gateway.IndexNotReady: errIndexNotReady, gateway.NotANumber: errNotANumber,
	gateway.IDReused: errKeyReused, gateway.ResultsLost: errResultsLost, gateway.TooLarge: errTooLarge,
	gateway.Throttled: errThrottled, gateway.NotSupported: errNotSupported, gateway.Unavailable: errUnavailable,
	gateway.OutcomeUnknown: errOutcomeUnknown, gateway.NoSpace: errNoSpace,
}

// fromGateway converts a gateway.Failure to the failure with the matching HTTP status. If that failure has
// its own message, it replaces the gateway's. Other errors are returned unchanged.
func fromGateway(err error) error {
	shared, ok := errors.AsType[gateway.Failure](err)
	if !ok {
		return err
	}
	f := cmp.Or(failureOfCode[shared.Code], errInternal)
	f.Message = cmp.Or(f.Message, shared.Message)
	return f
}

// fromGate converts an error from the gate or the router to an HTTP failure.
func fromGate(err error) error { return fromGateway(gateway.FromGate(err)) }

func fromQuery(err error) error { return fromGateway(gateway.FromQuery(err)) }

func asFailure(err error) failure {
	f, ok := errors.AsType[failure](err)
	if !ok {
		f = errInternal
		f.Message = err.Error()
	}
	return f
}

func writeError(w http.ResponseWriter, err error) {
	f := asFailure(err)
	switch f.Status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Basic realm="arion", Bearer realm="arion"`)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, f.Status, f)
}
