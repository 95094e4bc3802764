package obs

import (
	"io"
	"net/http"
	"strings"

	"github.com/arionkv/arion/idl/thrift/dialect"
)

// thriftHeaderBytes limits how much of a rejected call is read to find its method name and sequence number.
const thriftHeaderBytes = 1 << 10

// isThriftCall reports whether r comes from Thrift's HTTP transport. Requests to registered routes are
// excluded, because a record's value may be uploaded with a Thrift content type.
func (h *HTTP) isThriftCall(r *http.Request) bool {
	if r.Method != http.MethodPost || !strings.Contains(r.Header.Get("Content-Type"), "thrift") {
		return false
	}
	_, pattern := h.mux.Handler(r)
	return pattern == "" || pattern == indexPattern
}

// refuseThriftCall rejects a Thrift call over HTTP. It replies with a Thrift exception if possible, because
// the Python client ignores the HTTP status.
func refuseThriftCall(w http.ResponseWriter, r *http.Request) {
	advice := "Thrift is not served over HTTP: open a socket to a replica server, and " + dialect.ErrUnknown.Error()
	exception := dialect.Refusal(io.LimitReader(r.Body, thriftHeaderBytes), advice)
	if exception == nil {
		http.Error(w, advice, http.StatusUnsupportedMediaType)
		return
	}
	w.Header().Set("Content-Type", "application/x-thrift")
	w.WriteHeader(http.StatusUnsupportedMediaType)
	_, _ = w.Write(exception) // the client may have disconnected
}
