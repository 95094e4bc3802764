package node

import (
	"fmt"
	"net/http"
	"net/netip"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/internal/listen"
)

// OneboxReadyPath is the HTTP path that returns status 200 while the whole onebox is ready. Servers outside a
// onebox do not serve it.
const OneboxReadyPath = "/onebox/readyz"

// Onebox holds the options that a onebox passes to each of its servers. It is the zero value for a standalone
// server.
type Onebox struct {
	// Ready is the readiness check behind OneboxReadyPath.
	Ready func() error
	// Open is true if the onebox listens on a non-loopback address.
	Open bool
	// Loopback is an optional address to listen on in addition to rpc.listen.
	Loopback string
	// IsOutside is the value for auth.Guard.IsOutside.
	IsOutside func(netip.Addr) bool
}

// ServeLoopback listens on Onebox.Loopback, if it is set. The listener is closed when s is closed.
func (n *Node) ServeLoopback(s *listen.Server) error {
	if n.Onebox.Loopback == "" {
		return nil
	}
	return n.serveAt(s, n.Onebox.Loopback, "the loopback port")
}

// oneboxPages wraps the HTTP handler of a onebox. It adds OneboxReadyPath, and denies external callers access
// to the administrative pages.
func (n *Node) oneboxPages(pages http.Handler) http.Handler {
	if n.Onebox.Ready == nil {
		return pages
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if want := needs.Path(r.URL.Path); want != 0 {
			if err := n.Guard.May(n.Guard.Connected(listen.ConnOf(r)), want, ""); err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
		}
		if r.URL.Path != OneboxReadyPath {
			pages.ServeHTTP(w, r)
			return
		}
		if err := n.Onebox.Ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	})
}
