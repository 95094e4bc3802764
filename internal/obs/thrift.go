package obs

import (
	"io"
	"net/http"
	"strings"

	"github.com/arionkv/arion/idl/thrift/dialect"
)

// thriftHeaderBytes bounds what is read to find the method and the sequence number of a refused call.
const thriftHeaderBytes = 1 << 10

// isThriftCall reports whether r comes from Thrift's HTTP transport. A request to one of the routes does not, since the
// value of a record may have Thrift's content type.
func (h *HTTP) isThriftCall(r *http.Request) bool {
	if r.Method != http.MethodPost || !strings.Contains(r.Header.Get("Content-Type"), "thrift") {
		return false
	}
	_, pattern := h.mux.Handler(r)
	return pattern == "" || pattern == indexPattern
}

// refuseThriftCall answers with a Thrift exception if it can, because Python's client ignores the status.
func refuseThriftCall(w http.ResponseWriter, r *http.Request) {
	advice := "Thrift is not served over HTTP: open a socket to a replica server, and " + dialect.ErrUnknown.Error()
	exception := dialect.Refusal(io.LimitReader(r.Body, thriftHeaderBytes), advice)
	if exception == nil {
		http.Error(w, advice, http.StatusUnsupportedMediaType)
		return
	}
	w.Header().Set("Content-Type", "application/x-thrift")
	w.WriteHeader(http.StatusUnsupportedMediaType)
	_, _ = w.Write(exception) // the peer may be gone
}
