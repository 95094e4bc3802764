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

// Password authenticates a user by password. It takes some 80 ms and queues behind other logins, so
// keep the Caller for the life of the connection or session.
func (g *Guard) Password(user, password string, from net.Addr) (*Caller, error) {
	return g.checkInTurn(user, from, func() string {
		credential, _ := secrets.Credential(password) // empty if it cannot be right
		return credential
	})
}

// Credential is Password for what secrets.Credential makes of one, which Aerospike's clients send.
func (g *Guard) Credential(user, credential string, from net.Addr) (*Caller, error) {
	return g.checkInTurn(user, from, func() string { return credential })
}

// checkInTurn checks a credential. Hashing is expensive and anybody can trigger it, so checks run one at
// a time. Addresses with a recent failure use a second queue, in which each further failure adds a
// pause; guessing therefore does not lock out users at other addresses. credential is a function so
// that its bcrypt step is also done in turn.
func (g *Guard) checkInTurn(user string, from net.Addr, credential func() string) (*Caller, error) {
	address, turns := addressOf(from), g.turns
	turns <- struct{}{}
	slow := time.Since(g.wrong.get(address)) < wrongLife // only now: of guesses that came at once, the first has failed meanwhile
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

// claiming returns the caller that the present password of a user would prove.
func (g *Guard) claiming(user string, from netip.Addr) *Caller {
	rules := g.rules()
	number, _ := acl.NumberOf(rules, user)
	return &Caller{name: user, from: from, password: rules.PasswordOf(user), number: &number}
}

// An address uses the slow queue for wrongLife after a failure, and each failure there holds that
// queue for wrongPause. Once maxWrong addresses are recorded, all are forgotten.
const (
	wrongLife  = time.Minute
	wrongPause = 250 * time.Millisecond
	maxWrong   = 4096
)

// Token authenticates a caller by a token. One with the prefix secrets.TokenPrefix is looked up by scanning
// all users; any other is verified as an OIDC token.
func (g *Guard) Token(token string, from net.Addr) (*Caller, error) {
	rules := g.rules()
	if rules == nil {
		return nil, secrets.ErrUnproven
	}
	if !strings.HasPrefix(token, secrets.TokenPrefix) {
		return g.external(rules.OIDC, token, from)
	}
	hash := secrets.HashToken(token) // what is compared tells nothing of the token
	for name, u := range rules.Users {
		if slices.Contains(u.Tokens, hash) {
			return &Caller{name: name, from: addressOf(from), token: hash}, nil
		}
	}
	return nil, secrets.ErrUnproven
}
