package auth

import (
	"crypto/sha256"
	"encoding/base64"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// Authorize authenticates a caller by an Authorization header: Bearer with a token, or Basic with a
// name and password. Every failure is ErrUnproven.
//
// HTTP and gRPC clients send the header with each request, so successes are cached per header and
// client address. The cache holds a keyed hash of the header, never the secret itself.
func (g *Guard) Authorize(header string, from net.Addr) (*Caller, error) {
	rules := g.rules() // before the check: a password that changes meanwhile must not be remembered
	key := loginKey{sha256.Sum256(append(g.secret[:], header...)), addressOf(from)}
	if who := g.logins.find(key, rules); who != nil && !g.Lapsed(who) {
		return who, nil
	}
	who, err := g.authorize(header, from)
	if err == nil {
		g.logins.add(key, rules, who)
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

// loginCache has the headers that were right a moment ago: a password that comes with each request would
// cost 30 ms for each. They end with the rules under which they were checked.
type loginCache struct {
	mu    sync.Mutex
	rules *acl.Rules
	known map[loginKey]cachedLogin
}

type loginKey struct {
	header [sha256.Size]byte
	from   netip.Addr
}

type cachedLogin struct {
	who   *Caller
	until time.Time
}

func (b *loginCache) find(key loginKey, rules *acl.Rules) *Caller {
	b.mu.Lock()
	defer b.mu.Unlock()
	if k := b.known[key]; b.rules == rules && time.Now().Before(k.until) {
		return k.who
	}
	return nil
}

func (b *loginCache) add(key loginKey, rules *acl.Rules, who *Caller) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.known == nil || b.rules != rules || len(b.known) >= maxCachedLogins {
		b.rules, b.known = rules, map[loginKey]cachedLogin{}
	}
	b.known[key] = cachedLogin{who, time.Now().Add(loginCacheLife)}
}
