package obs

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThriftOverHTTPIsRefused(t *testing.T) {
	const (
		call      = "\x80\x01\x00\x01\x00\x00\x00\x03get\x00\x00\x00\x07\x00"
		exception = "\x80\x01\x00\x03\x00\x00\x00\x03get\x00\x00\x00\x07"
		advice    = "Thrift is not served over HTTP"
		refused   = http.StatusUnsupportedMediaType
	)
	h := NewHTTP(HTTPOptions{})
	h.Route("/v1/", "records", fixed("stored"))
	for _, tc := range []struct {
		path, contentType, body string
		status                  int
		answer                  string
	}{
		{"/", "application/x-thrift", call, refused, exception},
		{"/store", "application/x-thrift", call, refused, advice},
		{"/", "application/vnd.apache.thrift.json", `[1,"get",1,7,{}]`, refused, advice},
		{"/", "application/x-thrift", "", refused, advice},
		{"/v1/record", "application/x-thrift", call, http.StatusOK, "stored"},
		{"/", "application/json", "{}", http.StatusOK, "this index"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, tc.path, strings.NewReader(tc.body))
		r.Header.Set("Content-Type", tc.contentType)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		require.Equal(t, tc.status, w.Code, "%+v", tc)
		require.Contains(t, w.Body.String(), tc.answer)
	}
}
