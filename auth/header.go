package auth

import (
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// Authorize authenticates a caller by an Authorization header: Bearer with a token, or Basic with a
// name and password. Every failure is ErrUnproven or ErrProviderDown.
//
// HTTP and gRPC clients send the header with each request, so successes are cached per header and
// client address. The cache holds a keyed hash of the header, never the secret itself.
func (g *Guard) Authorize(header string, from net.Addr) (*Caller, error) {
	rules := g.rules() // before the check: a password that changes meanwhile must not be remembered
	key := loginKey{sha256.Sum256(append(g.secret[:], header...)), addressOf(from)}
	if l := g.logins.get(key); l.rules == rules && time.Now().Before(l.until) && !g.Lapsed(l.who) {
		return l.who, nil
	}
	who, err := g.authorize(header, from)
	if err == nil {
		g.logins.put(key, cachedLogin{who, rules, time.Now().Add(loginCacheLife)}, maxCachedLogins)
	}
	return who, err
}

func (g *Guard) authorize(header string, from net.Addr) (*Caller, error) {
	kind, proof, _ := strings.Cut(header, " ")
	switch strings.ToLower(kind) {
	case "bearer":
		return g.Token(proof, from)
	case "basic":
		text, _ := base64.StdEncoding.DecodeString(proof)
		user, password, _ := strings.Cut(string(text), ":")
		return g.Password(user, password, from)
	}
	return nil, secrets.ErrUnproven
}

// A successful login is cached for loginCacheLife. When the cache is full it is emptied, which only
// makes clients pay for another check.
const (
	loginCacheLife  = time.Minute
	maxCachedLogins = 1024
)

type loginKey struct {
	header [sha256.Size]byte
	from   netip.Addr
}

// cachedLogin is a header that was right a moment ago: a password that comes with each request would
// cost 30 ms for each. It ends with the rules under which it was checked.
type cachedLogin struct {
	who   *Caller
	rules *acl.Rules
	until time.Time
}
