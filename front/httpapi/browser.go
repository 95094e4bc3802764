package httpapi

import (
	"net/http"
	"strings"

	"github.com/arionkv/arion/internal/hostname"
)

// refuseWebPages prevents web pages from using a visitor's browser to access records.
//
// Browsers send an Origin header with every write, and Sec-Fetch-Site with every request to a secure origin, so
// those requests are easy to reject. Reads over plain HTTP have neither header. A page from another origin
// cannot see the responses to such reads, unless the page's domain is made to resolve to this server (DNS
// rebinding). A request that may come from a browser must therefore address the server by IP address. Other
// programs may use any host name.
//
// A request with credentials may also use any host name, but only if the server verifies credentials, because a
// page can send an arbitrary Authorization header.
func refuseWebPages(r *http.Request, loginsChecked bool) error {
	if site := r.Header.Get("Sec-Fetch-Site"); has(r, "Origin") || site != "" && site != "none" {
		return errForbidden.because("records are not served to web pages: access them from a program, or use the console")
	}
	logsIn := loginsChecked && r.Header.Get("Authorization") != ""
	if mayBeBrowser(r) && !hostname.IsAddress(r.Host) && !logsIn {
		return errForbidden.because("this request appears to come from a browser, based on its User-Agent, Referer or " +
			"Accept-Language header; browsers must address the server by its IP address or as localhost")
	}
	return nil
}

// mayBeBrowser reports whether r may have been sent by a web browser. It relies on Accept-Language, which
// every browser sends and scripts cannot remove. Node.js's fetch also sends that header, but is recognised
// because it sends Sec-Fetch-Mode without Sec-Fetch-Site. Browsers always send those two headers together,
// and scripts cannot set them.
func mayBeBrowser(r *http.Request) bool {
	if has(r, "Sec-Fetch-Mode") && !has(r, "Sec-Fetch-Site") {
		return false
	}
	return has(r, "Accept-Language") || has(r, "Referer") || strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// has reports whether r contains the header, even with an empty value. The header name must be in canonical
// form.
func has(r *http.Request, header string) bool { return len(r.Header[header]) > 0 }

// setSecurityHeaders sets headers that stop browsers and proxies from executing, embedding or caching a
// response. A stored value can contain untrusted HTML or scripts, and it is served from the same origin as
// the console.
func setSecurityHeaders(h http.Header) {
	h["Cache-Control"] = noStore
	h["Content-Security-Policy"] = sandbox
	h["Cross-Origin-Resource-Policy"] = sameOrigin
	h["X-Content-Type-Options"] = noSniff
}

// Header values that are shared by all responses.
var (
	noStore    = []string{"no-store"}
	sandbox    = []string{"sandbox; default-src 'none'; frame-ancestors 'none'"}
	sameOrigin = []string{"same-origin"}
	noSniff    = []string{"nosniff"}
)
