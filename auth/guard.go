package auth

import (
	"crypto/rand"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/auth/quota"
)

// Guard authenticates callers and decides what they may do. It is safe for concurrent use. The
// checks of a nil Guard, or of one that is not on, allow everything, but see IsOutside. The methods
// that log a user in or report usage need a Guard made by NewGuard.
type Guard struct {
	// These may be set before the first use.
	Peer   func(net.Conn) cert.Peer                             // who a certificate names
	Verify func(p acl.Provider, token string) (Identity, error) // nil: a provider's tokens prove nothing
	Record func(Event)                                          // nil: there is no audit log
	// AnonymousPort, unless it is 0, is the only local port on which callers without proof have rights.
	AnonymousPort int
	// IsOutside, if set, tells a Guard that is not on which callers may use records, but not administer.
	IsOutside func(netip.Addr) bool

	on    bool
	rules func() *acl.Rules
	// turns is taken while a password is checked, slowTurns by those who were wrong before.
	turns, slowTurns chan struct{}
	wrong            cache[netip.Addr, time.Time] // when an address last sent a wrong password
	// secret seals the sessions that this process has begun.
	secret [32]byte
	logins cache[loginKey, cachedLogin]
	usage  usage
	swept  atomic.Int64 // time of the last sweep, in nanoseconds since epoch
}

// NewGuard returns a Guard that enforces rights if on is set. rules is called for every check and
// must be cheap. It returns nil until the server has received the rules. It must return the same
// pointer for as long as they are unchanged, because cached rights are validated by comparing it.
func NewGuard(on bool, rules func() *acl.Rules) *Guard {
	g := &Guard{Peer: cert.PeerOf, on: on, rules: rules, turns: make(chan struct{}, 1), slowTurns: make(chan struct{}, 1)}
	g.usage = usage{meters: map[meterKey]*quota.Meter{}, connections: map[string]int{}, unproven: map[Origin]*visits{}}
	_, _ = rand.Read(g.secret[:]) // never fails, see there
	return g
}

// On says whether rights are asked for.
func (g *Guard) On() bool { return g != nil && g.on }

// Rules are those in force; nil: not known yet, or the guard is not on.
func (g *Guard) Rules() *acl.Rules {
	if !g.On() {
		return nil
	}
	return g.rules()
}

// Caller is the identity behind a request. It does not change: a login produces a new Caller. It
// may be shared between goroutines. A nil Caller has no rights while the Guard is on.
type Caller struct {
	name   string // empty: nothing is proven, and the address decides
	node   bool
	from   netip.Addr
	barred bool // has proven nothing, on a port that is not for such callers

	token    string        // hash of the token that proved the name, if one did
	password string        // hash of the password that did
	pooled   bool          // the password came from an Aerospike client; see rotate.go
	number   *uint64       // of the user whose password that was; see acl.NumberOf
	provider *acl.Provider // that vouches for name and groups, if one does
	groups   []string
	expired  atomic.Bool // the provider's token

	// standing caches the caller's rights; see Guard.standingOf.
	standing atomic.Pointer[standing]
}

// Server is the caller of what a server does of its own accord.
var Server = &Caller{name: "server", node: true}

// Connected returns the initial identity of a connection, whose TLS handshake must be complete. A
// peer on a Unix socket is root, and one with a certificate is the user that it names. Any other is
// judged by its address (see User.From), unless AnonymousPort excludes the port that it dialled.
func (g *Guard) Connected(nc net.Conn) *Caller {
	if _, local := nc.RemoteAddr().(*net.UnixAddr); local {
		return &Caller{name: cert.Root} // whoever may open the socket may read the catalog's files
	}
	p := cert.PeerOf(nc)
	if g != nil {
		p = g.Peer(nc)
	}
	return &Caller{name: p.Name, node: p.Node, from: addressOf(nc.RemoteAddr()), barred: p.Name == "" && g.needsProof(nc)}
}

func (g *Guard) needsProof(nc net.Conn) bool {
	if g == nil || g.AnonymousPort == 0 {
		return false
	}
	local, ok := nc.LocalAddr().(*net.TCPAddr)
	return !ok || local.Port != g.AnonymousPort
}

func addressOf(a net.Addr) netip.Addr {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// Node says whether the caller is a server of the cluster.
func (c *Caller) Node() bool { return c != nil && c.node }

// Cert is the name in the certificate of a server; empty for all others.
func (c *Caller) Cert() string {
	if !c.Node() {
		return ""
	}
	return c.name
}

// Address is the caller's IP address, for logs; empty if there is none.
func (c *Caller) Address() string {
	if c == nil || !c.from.IsValid() {
		return ""
	}
	return c.from.String()
}

// Name is the user that the caller counts as.
func (g *Guard) Name(c *Caller) string {
	switch {
	case c != nil && c.name != "":
		return c.name
	case c == nil || g == nil:
		return acl.Anonymous
	}
	return g.standingOf(c).User
}

func (c *Caller) mayAll() bool { return c != nil && (c.node || c.name == cert.Root) }

// May returns nil if the caller has all the wanted rights on the whole table, and otherwise a
// *Refusal. The table "" stands for the cluster. With want 0 it asks whether the caller has any
// right on any part of the table, which decides whether the caller may learn that the table exists.
func (g *Guard) May(c *Caller, want acl.Rights, table string) error {
	parts, err := g.Parts(c, want, table)
	if err == nil && !parts.Whole() {
		return parts.Refusal()
	}
	return err
}

// Parts says where in a table the caller has these rights. If nowhere, the error is a *Refusal.
//
// Check the error first: the zero Parts that comes with it stands for the whole table.
func (g *Guard) Parts(c *Caller, want acl.Rights, table string) (acl.Parts, error) {
	if !g.On() || c.mayAll() {
		return acl.Parts{}, g.checkOutsider(c, want)
	}
	if c != nil {
		if parts, ok := g.standingOf(c).Parts(want, table); ok {
			return parts, nil
		}
	}
	return acl.Parts{}, &acl.Refusal{User: g.Name(c), Want: want, Table: table}
}

// Limits for a Stranger. They leave room for a login with a provider's token.
const (
	StrangerBytes   = 64 << 10        // of a request
	StrangerTimeout = 5 * time.Second // to finish a request once it is begun
)

// Stranger reports whether the caller is unauthenticated and has no rights by its address either.
// Such a caller can only log in, so fronts hold it to StrangerBytes and StrangerTimeout.
func (g *Guard) Stranger(c *Caller) bool { return (c == nil || c.name == "") && !g.MayAnywhere(c, 0) }

// Starting reports that the server has not heard of the rules yet. A refusal is not final then:
// tell the caller to try again.
func (g *Guard) Starting() bool { return g.On() && g.rules() == nil }

// Lapsed reports that the caller's token has expired or was dropped, or that the caller's password was changed or
// dropped with its user. The caller has no rights any more, and should be made to log in again.
func (g *Guard) Lapsed(c *Caller) bool {
	return c != nil && (c.byToken() || c.number != nil) && g.standingOf(c).lapsed
}

func (c *Caller) byToken() bool { return c != nil && (c.token != "" || c.provider != nil) }

// Fenced reports that the address lists of the caller's roles leave no right at all.
func (g *Guard) Fenced(c *Caller) bool {
	return c != nil && !g.MayAnywhere(c, 0) && g.standingOf(c).Fenced
}

// Enter makes the checks that are possible before a call is decoded, those of the scopes OnServer
// and ForNodes. For other scopes it returns nil, and the call's handler must check the rights.
func (g *Guard) Enter(c *Caller, n needs.Need) error {
	switch {
	case !g.Restricts(c) || c.mayAll():
		return nil
	case n.Scope == needs.OnServer:
		return g.May(c, n.Want, "")
	case n.Scope == needs.ForNodes:
		return &acl.Refusal{User: g.Name(c), Node: true}
	}
	return nil
}

// MayAnywhere reports whether one of the caller's grants includes all the wanted rights, whichever
// tables it covers and whether or not they exist. With want 0 any grant will do.
func (g *Guard) MayAnywhere(c *Caller, want acl.Rights) bool {
	if !g.On() || c.mayAll() {
		return g.checkOutsider(c, want) == nil
	}
	return c != nil && g.standingOf(c).Anywhere(want)
}
