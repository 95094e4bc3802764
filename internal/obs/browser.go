package obs

import (
	"net/http"
	"strings"

	"github.com/arionkv/arion/internal/hostname"
)

// RouteChange adds a path that changes state, and refuses requests to it from browsers. This
// prevents cross-site request forgery: any web page could otherwise trigger the change with a link
// or an image. Checking Origin alone would miss DNS rebinding, so other typical browser headers
// count as well.
func (h *HTTP) RouteChange(pattern, help string, handler http.Handler) {
	h.Route(pattern, help, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if name := browserHeader(r); name != "" {
			http.Error(w, "this request is not allowed from a browser (header "+name+"): use curl or the shell",
				http.StatusForbidden)
			return
		}
		handler.ServeHTTP(w, r)
	}))
}

// browserHeader names a header that only browsers send, or is empty.
func browserHeader(r *http.Request) string {
	h := r.Header
	for name := range h {
		if name == "Origin" || name == "Referer" || strings.HasPrefix(name, "Sec-") {
			return name
		}
	}
	if strings.HasPrefix(h.Get("User-Agent"), "Mozilla") {
		return "User-Agent"
	}
	// Some browsers let a page replace User-Agent, but no page can remove this header. Rebinding needs a host name.
	if h["Accept-Language"] != nil && !hostname.IsAddress(r.Host) {
		return "Accept-Language"
	}
	return ""
}
