package rpc

// A client checks a server's cluster once per connection; see internal/mux/identify.go. A server without data can join
// a cluster, or move to another one, while the connection is open. The client's requests would then reach a cluster
// that it has not checked. The server therefore rejects them and closes the connection, and the client checks again.

// identity records which cluster the server belonged to when the peer first asked.
type identity struct {
	current  func() int64 // nil if the peer has not asked
	reported int64
}

func (i identity) unjoined() bool { return i.current != nil && i.reported == 0 }

func (i identity) outdated() bool { return i.current != nil && i.current() != i.reported }

// BindToCluster restricts the connection to the cluster that the server belongs to now. The handler of RPC_ARION_METAS
// calls it on the connection's goroutine, before it builds the reply. The function current returns the id of that
// cluster, or 0. It is called for every later request, and must not block.
func (r *Request) BindToCluster(current func() int64) {
	c := r.conn
	if c.identity.current == nil {
		c.identity = identity{current, current()}
	} else if c.identity.outdated() {
		r.HangUp()
	}
}

// Unjoined reports whether the sender has checked the server's cluster, and found none. The request must then not be
// executed in a cluster that the server joins while the request waits.
func (r *Request) Unjoined() bool { return r.unjoined }
