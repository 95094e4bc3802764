package node

import (
	"fmt"
	"net/http"
	"net/netip"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/internal/listen"
)

// OneboxReadyPath answers with status 200 while a whole onebox serves. Other servers do not have it.
const OneboxReadyPath = "/onebox/readyz"

// Onebox is what a server gets from the onebox that it is part of. Other servers have the zero value.
type Onebox struct {
	// Ready answers at OneboxReadyPath.
	Ready func() error
	// Open says that the onebox listens beyond loopback.
	Open bool
	// Loopback is an address to serve besides rpc.listen, or empty.
	Loopback string
	// IsOutside is auth.Guard.IsOutside.
	IsOutside func(netip.Addr) bool
}

// ServeLoopback opens Onebox.Loopback, if it is set. It closes with s.
func (n *Node) ServeLoopback(s *listen.Server) error {
	if n.Onebox.Loopback == "" {
		return nil
	}
	return n.serveAt(s, n.Onebox.Loopback, "the loopback port")
}

// oneboxPages adds OneboxReadyPath to the pages of a onebox, and keeps callers from outside away from those that
// administer.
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
