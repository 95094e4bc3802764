package thrift

import (
	"cmp"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/replica/gateway"
)

// needsLogin reports whether the client must log in before it can make any other call.
func (s *session) needsLogin() bool {
	return s.guard.On() && (s.guard.Stranger(s.who) || s.guard.Lapsed(s.who))
}

// admit checks that the connection's user is authenticated and within the connection limit. Rights on the
// table are checked later, by the leader.
func (s *session) admit(m *message) error {
	switch {
	case s.guard.Starting():
		return gateway.ErrStarting
	case m.effect == setsUser && m.refusal == nil:
		return nil
	case s.needsLogin():
		s.guard.Audit(s.who, auth.Event{Remote: s.peer, Call: m.Method, Err: acl.ErrRefused})
		if s.who.ByPassword() { // programs send their password again only on a new connection
			s.link.stop()
		}
		return gateway.Unauthenticated.Because("this cluster requires a login or a client certificate, over TLS")
	}
	if err := s.guard.Occupy(&s.slot, s.who); err != nil {
		return gateway.Throttled.Because("too many connections from this user: %v", err)
	}
	return nil
}

func (c *call) login(a *store.StoreLoginArgs) error {
	var proof string
	switch given := cmp.Or(a.Credentials, new(store.Credentials)); {
	case given.Token != nil && given.User == nil && given.Password == nil:
		proof = secrets.Bearer(*given.Token)
	case given.Token == nil && given.User != nil && given.Password != nil:
		proof = secrets.Basic(*given.User, *given.Password)
	default:
		return gateway.Invalid.Because("specify either a user and a password, or a token")
	}
	if s := c.session; s.guard.On() {
		who, err := s.gateway.LogIn(s.nc, proof)
		if err != nil {
			return err
		}
		s.who = who
	}
	c.reply(&store.StoreLoginResult{})
	return nil
}
