package auth

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// Password authenticates a user by password. It takes about 80 ms and queues behind other logins, so keep the
// returned Caller for the lifetime of the connection or session.
func (g *Guard) Password(user, password string, from net.Addr) (*Caller, error) {
	return g.checkInTurn(user, from, func() string {
		credential, _ := secrets.Credential(password) // empty if the password is invalid
		return credential
	})
}

// Credential is like Password, but takes the password in the hashed form that secrets.Credential returns.
// Aerospike clients send this form.
func (g *Guard) Credential(user, credential string, from net.Addr) (*Caller, error) {
	c, err := g.checkInTurn(user, from, func() string { return credential })
	if err == nil {
		c.pooled = true
	}
	return c, err
}

// checkInTurn verifies a user's credential. Hashing is expensive and any client can trigger it, so checks run
// one at a time. Addresses with a recent failed login use a second queue, in which each further failure adds a
// delay. Password guessing therefore does not lock out users at other addresses. The credential is passed as a
// function so that its bcrypt hash is also computed only after waiting in the queue.
func (g *Guard) checkInTurn(user string, from net.Addr, credential func() string) (*Caller, error) {
	address, turns := addressOf(from), g.turns
	turns <- struct{}{}
	// checked after queueing, so that concurrent guesses see the failure of the first
	slow := time.Since(g.wrong.get(address)) < wrongLife
	if slow {
		<-turns
		turns = g.slowTurns
		turns <- struct{}{}
	}
	defer func() { <-turns }()
	if c := g.claiming(user, address); secrets.Matches(cmp.Or(c.password, secrets.NobodysHash), credential()) {
		return c, nil
	}
	g.wrong.put(address, time.Now(), maxWrong)
	if slow {
		time.Sleep(wrongPause)
	}
	return nil, secrets.ErrUnproven
}

// claiming returns the Caller that a login with the user's current password would produce. It does not check
// any password.
func (g *Guard) claiming(user string, from netip.Addr) *Caller {
	rules := g.rules()
	number, _ := acl.NumberOf(rules, user)
	return &Caller{name: user, from: from, password: rules.PasswordOf(user), number: &number}
}

// Limits on failed logins. After a failed login, further logins from the same address wait in a separate, slow
// queue for the duration wrongLife. Each failure in that queue pauses the queue for the duration wrongPause. The
// list of addresses with failed logins is cleared when it reaches maxWrong entries.
const (
	wrongLife  = time.Minute
	wrongPause = 250 * time.Millisecond
	maxWrong   = 4096
)

// Token authenticates a caller by token. A token that starts with secrets.TokenPrefix is looked up by
// scanning all users. Any other token is verified as an OIDC token.
func (g *Guard) Token(token string, from net.Addr) (*Caller, error) {
	rules := g.rules()
	if rules == nil {
		return nil, secrets.ErrUnproven
	}
	if !strings.HasPrefix(token, secrets.TokenPrefix) {
		return g.external(rules.OIDC, token, from)
	}
	hash := secrets.HashToken(token) // comparing hashes leaks nothing about the token
	for name, u := range rules.Users {
		if slices.Contains(u.Tokens, hash) {
			return &Caller{name: name, from: addressOf(from), token: hash}, nil
		}
	}
	return nil, secrets.ErrUnproven
}
