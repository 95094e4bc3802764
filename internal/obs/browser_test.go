package obs

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBrowsersChangeNothing(t *testing.T) {
	h, changes := NewHTTP(HTTPOptions{}), 0
	h.RouteChange("/change", "changes", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { changes++ }))
	for _, tc := range []struct {
		header, value string
		status        int
	}{
		{"User-Agent", "Go-http-client/1.1", http.StatusOK}, // Pegasus's admin-cli
		{"User-Agent", "curl/7.88.1", http.StatusOK},
		{"Accept-Language", "*", http.StatusForbidden}, // under the host name example.com
		{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64)", http.StatusForbidden},
		{"Origin", "null", http.StatusForbidden},
		{"referer", "http://example.org/", http.StatusForbidden},
		{"Sec-Fetch-Site", "cross-site", http.StatusForbidden},
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			before := changes
			r := httptest.NewRequest(method, "/change?a=b", nil)
			r.Header.Set(tc.header, tc.value)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			require.Equal(t, tc.status, w.Code, tc.header)
			require.Equal(t, tc.status == http.StatusOK, changes > before, tc.header)
		}
	}
}

func TestALanguageMarksABrowserOnlyUnderAHostName(t *testing.T) {
	for host, want := range map[string]string{
		"rebound.example:34601": "Accept-Language", "192.0.2.1:34601": "", "localhost:34601": "",
	} {
		r := httptest.NewRequest(http.MethodGet, "http://"+host+"/change", nil)
		require.Empty(t, browserHeader(r), host)
		r.Header.Set("Accept-Language", "")
		require.Equal(t, want, browserHeader(r), host)
	}
}
