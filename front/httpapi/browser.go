package httpapi

import (
	"net/http"
	"strings"

	"github.com/arionkv/arion/internal/hostname"
)

// refuseWebPages keeps web pages from using a visitor's browser to reach records.
//
// Browsers mark every write with an Origin header, and every request to a secure origin with
// Sec-Fetch-Site. That leaves reads over plain HTTP. A page of another origin cannot see their
// answers, unless it has pointed its own domain at this server (DNS rebinding). So a request that
// may come from a browser must name the server by its address, while programs may use any name.
//
// A login lifts that rule only if logins are checked, since a page can send any Authorization header.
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

// mayBeBrowser relies on Accept-Language, which every browser sends and no script can remove. Node's
// fetch sends it too, but with a Sec-Fetch-Mode, which scripts cannot set and which browsers send
// only together with Sec-Fetch-Site.
func mayBeBrowser(r *http.Request) bool {
	if has(r, "Sec-Fetch-Mode") && !has(r, "Sec-Fetch-Site") {
		return false
	}
	return has(r, "Accept-Language") || has(r, "Referer") || strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// has also counts a header that is empty. The name must be canonical.
func has(r *http.Request, header string) bool { return len(r.Header[header]) > 0 }

// forbidInterpretation tells browsers and proxies not to run, embed or keep an answer. A stored value
// may be anybody's HTML or script, and is served from the same origin as the console.
func forbidInterpretation(h http.Header) {
	h["Cache-Control"] = noStore
	h["Content-Security-Policy"] = sandbox
	h["Cross-Origin-Resource-Policy"] = sameOrigin
	h["X-Content-Type-Options"] = noSniff
}

// All answers share these values of headers.
var (
	noStore    = []string{"no-store"}
	sandbox    = []string{"sandbox; default-src 'none'; frame-ancestors 'none'"}
	sameOrigin = []string{"same-origin"}
	noSniff    = []string{"nosniff"}
)
