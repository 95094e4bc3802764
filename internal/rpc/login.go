package rpc

import (
	"errors"
	"net"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// login authenticates the connection. It must be the only request in flight, because handlers read
// conn.who without a lock and must not see it change. With access control on, credentials are
// accepted on encrypted connections only.
func login(r *Request) {
	c, guard := r.conn, r.conn.srv.opts.Guard
	c.mu.Lock()
	alone := c.inFlight == 1
	c.mu.Unlock()
	q := arion.NewLoginRequest()
	switch {
	case !r.DecodeOrFail(q):
		return
	case !alone:
		r.Fail(code.InvalidParameters)
		return
	case guard.Starting():
		r.Fail(code.Busy)
		return
	case guard.On():
		who, err := (*auth.Caller)(nil), secrets.ErrUnproven
		if cert.Encrypted(c.nc) { // what was sent in clear is known to others
			who, err = guard.Authorize(q.Authorization, c.nc.RemoteAddr())
		}
		if errors.Is(err, auth.ErrProviderDown) {
			r.Fail(code.Busy)
			return
		}
		if err != nil {
			guard.Audit(c.who, auth.Event{Remote: c.remote, Call: "login", Err: err})
			r.Fail(code.Unauthenticated)
			return
		}
		c.who = who
	}
	r.Reply(&arion.LoginResponse{User: guard.Name(c.who)})
}

func negotiate(r *Request) {
	if r.conn.negotiation == nil {
		r.conn.negotiation = r.conn.srv.opts.Negotiate()
	}
	r.conn.negotiation(r)
}

// Become gives the connection the identity that a negotiation has proven. As for a login, no other request
// may be in flight.
func (r *Request) Become(who *auth.Caller) error {
	c := r.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight != 1 {
		return errors.New("other requests are in flight")
	}
	c.who = who
	return nil
}

// HangUp closes the connection once the request is answered. It is for the connection's goroutine.
func (r *Request) HangUp() { r.conn.lapsed = true }

// RemoteAddr is the peer's address.
func (r *Request) RemoteAddr() net.Addr { return r.conn.nc.RemoteAddr() }

// refuses applies the access checks that do not depend on the request's arguments. If it returns
// true, it has answered r. Rights on tables are left to the handler.
func (c *conn) refuses(r *Request) bool {
	guard, need := c.srv.opts.Guard, r.route.need
	if need.Scope == needs.ForAll {
		return false
	}
	if c.lapsed = guard.Lapsed(c.who); c.lapsed || guard.Occupy(&c.slot, c.who) != nil {
		r.Fail(code.Busy)
		return true
	}
	if need.Scope != needs.OnServer && need.Scope != needs.ForNodes {
		return false // the handler asks
	}
	err := guard.Enter(c.who, need)
	if guard.Audit(c.who, auth.Event{Remote: c.remote, Call: r.route.name, Want: need.Want, Err: err}); err != nil {
		r.Fail(code.ACLDeny)
	}
	return err != nil
}

// frameTimeout is how long a partial frame may go without progress. Callers without proof or
// rights get less.
func (c *conn) frameTimeout() time.Duration {
	if c.srv.opts.Guard.Stranger(c.who) {
		return min(c.srv.opts.frameTimeout, auth.StrangerTimeout)
	}
	return c.srv.opts.frameTimeout
}
