package node

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/internal/listen"
)

// guarded wraps the HTTP handler with access control. Credentials and the console are not served
// over plain HTTP: a GET of a public path is redirected to HTTPS, and anything else is refused.
func (n *Node) guarded(pages http.Handler) http.Handler {
	if !n.Guard.On() {
		return n.oneboxPages(pages)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, listen.RecordsPath) { // the gate checks these, as for any other protocol
			pages.ServeHTTP(w, r)
			return
		}
		want := needs.Path(r.URL.Path)
		logsIn := r.Header.Get("Authorization") != "" || needs.ConsolePath(r.URL.Path)
		switch {
		case !logsIn || cert.Encrypted(listen.ConnOf(r)):
		case r.Method == http.MethodGet && want == 0:
			http.Redirect(w, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusTemporaryRedirect)
			return
		default:
			http.Error(w, "passwords, tokens and the console are served only over TLS: use https", http.StatusForbidden)
			return
		}
		if want == 0 {
			pages.ServeHTTP(w, r)
			return
		}
		who, err := n.caller(r)
		status := http.StatusUnauthorized
		if errors.Is(err, auth.ErrProviderDown) {
			status = http.StatusServiceUnavailable
		}
		if err == nil {
			err, status = n.Guard.May(who, want, ""), http.StatusForbidden
		}
		if n.Guard.Audit(who, auth.Event{Remote: r.RemoteAddr, Call: r.URL.Path, Want: want, Err: err}); err != nil {
			http.Error(w, err.Error()+n.howToGetIn(r, who), status)
			return
		}
		ctx := context.WithValue(auth.WithCaller(r.Context(), who), userKey{}, n.Guard.Name(who))
		pages.ServeHTTP(w, r.WithContext(ctx))
	})
}

// howToGetIn is the advice for a refused scrape of the metrics, whose sender has no shell to try things in.
func (n *Node) howToGetIn(r *http.Request, who *auth.Caller) string {
	if r.URL.Path != "/metrics" || who == nil {
		return ""
	}
	if name := n.Guard.Name(who); name != acl.Anonymous {
		return "\nFor monitoring: arion grant " + name + " viewer"
	}
	return "\nFor Prometheus: arion grant prometheus viewer; arion token create prometheus; " +
		"then scrape with scheme https, the token as authorization, and ca.crt as tls_config.ca_file"
}

func (n *Node) caller(r *http.Request) (*auth.Caller, error) {
	nc := listen.ConnOf(r)
	if header := r.Header.Get("Authorization"); header != "" {
		return n.Guard.Authorize(header, nc.RemoteAddr())
	}
	return n.Guard.Connected(nc), nil
}

type userKey struct{}

// UserOf names who has made an HTTP request.
func UserOf(r *http.Request) string {
	if name, ok := r.Context().Value(userKey{}).(string); ok {
		return name
	}
	return acl.Anonymous
}
