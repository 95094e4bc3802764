package auth

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
)

// conn is a connection of which only the addresses count.
type conn struct {
	net.Conn
	remote net.Addr
	port   int
}

func (c conn) RemoteAddr() net.Addr { return c.remote }
func (c conn) LocalAddr() net.Addr  { return &net.TCPAddr{Port: c.port} }

func network(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }

func grantOf(user, role, tables string) acl.Change {
	return acl.Change{Do: acl.DoGrant, User: user, Role: role, Tables: tables}
}

func TestWhoAConnectionIs(t *testing.T) {
	const main, anonymous = 1, 2
	r := with(t, acl.Change{Do: acl.DoFrom, User: "office", From: network("10.0.0.0/8")}, grantOf("office", "writer", "t"), grantOf(acl.Anonymous, "read", "t"))
	for name, c := range map[string]struct {
		conn   conn
		peer   cert.Peer
		user   string
		rights acl.Rights
	}{
		"nobody":                  {conn{remote: at("192.0.2.1"), port: anonymous}, cert.Peer{}, acl.Anonymous, acl.Read},
		"an address":              {conn{remote: at("10.0.0.1"), port: anonymous}, cert.Peer{}, "office", acl.Read | acl.Write | acl.List},
		"an address, wrong port":  {conn{remote: at("10.0.0.1"), port: main}, cert.Peer{}, acl.Anonymous, 0},
		"a certificate":           {conn{remote: at("192.0.2.1"), port: main}, cert.Peer{Name: "office"}, "office", acl.Read | acl.Write | acl.List},
		"a name hides an address": {conn{remote: at("10.0.0.1"), port: anonymous}, cert.Peer{Name: "ada"}, "ada", 0},
		"a name like root":        {conn{remote: at("10.0.0.1"), port: main}, cert.Peer{Name: "Root"}, "Root", 0},
		"the server's own name":   {conn{remote: at("10.0.0.1"), port: main}, cert.Peer{Name: "server"}, "server", 0},
		"a node":                  {conn{remote: at("192.0.2.1"), port: main}, cert.Peer{Name: "n1", Node: true}, "n1", all},
		"the local socket":        {conn{remote: &net.UnixAddr{}}, cert.Peer{}, cert.Root, all},
	} {
		g := guardOf(&r)
		g.AnonymousPort, g.Peer = anonymous, func(net.Conn) cert.Peer { return c.peer }
		who := g.Connected(c.conn)
		require.Equal(t, c.user, g.Name(who), name)
		require.Equal(t, c.user == acl.Anonymous && c.rights == 0, g.Stranger(who), name)
		require.Equal(t, c.peer.Node, who.Cert() != "", name)
		for right := acl.Read; right <= acl.Grant; right <<= 1 {
			require.Equal(t, c.rights&right != 0, g.May(who, right, "t") == nil, "%s: %v", name, right)
		}
	}
}

// All servers must take a caller for the same user, whatever the order of a map.
func TestUsersOfTheSameNetwork(t *testing.T) {
	var r *acl.Rules
	for _, name := range []string{"c", "a", "d", "b"} {
		changed(t, &r, acl.Change{Do: acl.DoFrom, User: name, From: network("10.0.0.0/8")})
	}
	for range 50 {
		require.Equal(t, "a", r.Owner(netip.MustParseAddr("10.0.0.1")))
	}
}

func TestWhatIsNotListedIsForFew(t *testing.T) {
	r := with(t, grantOf("ada", "admin", "*"))
	require.ErrorContains(t, guardOf(&r).Enter(&Caller{name: "ada"}, needs.Calls["a new call"]),
		"reserved for the cluster's servers")
	require.Equal(t, acl.Control, needs.Command("a new command"))
	require.Equal(t, acl.List, needs.Command("replica.clock"))
	require.Equal(t, acl.Control, needs.Command("replica.set-clock-back"))
	for _, path := range []string{"", "/new", "/healthz/x", "/consoles", "/api/v2/x", "/metrics"} {
		require.NotZero(t, needs.Path(path), path)
	}
	require.Equal(t, acl.Control, needs.Path("/debug/pprof/heap"), "memory holds records")
}

func TestRefusalSaysWhatIsMissing(t *testing.T) {
	r := with(t, acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "shop", Part: "eu*"})
	g, ada := guardOf(&r), &Caller{name: "ada"}
	require.ErrorContains(t, g.May(ada, acl.Read, "shop"), "ada lacks the right read on this part of table shop")
	require.ErrorContains(t, g.May(ada, acl.Write, "shop"), "write on table shop")
	require.ErrorContains(t, g.May(ada, acl.Control, ""), "control on the cluster")
	require.ErrorContains(t, g.May(&Caller{}, acl.Read, "shop"), "--cert")
}

// The model is docs/reference/security.md: a right holds of a key if some grant's patterns match, and those of
// the role's privilege too.
func TestGrantsAgainstModel(t *testing.T) {
	patterns, names := []string{"*", "a*", "ab*", "a", "ab", "b"}, []string{"a", "ab", "abc", "b", "c"}
	matches := func(pattern, name string) bool { ok, _ := filepath.Match(pattern, name); return ok }
	rnd := rand.New(rand.NewPCG(1, 1))
	pattern := func() string { return patterns[rnd.IntN(len(patterns))] }
	for range 300 {
		var r *acl.Rules
		for role := range 1 + rnd.IntN(5) {
			p := acl.Privilege{Name: []string{"read", "write", "read-write"}[rnd.IntN(3)], Tables: pattern(), Part: pattern()}
			changed(t, &r, acl.Change{Do: acl.DoCreateRole, Role: fmt.Sprint(role), Privileges: []acl.Privilege{p}})
			changed(t, &r, acl.Change{Do: acl.DoGrant, User: "ada", Role: fmt.Sprint(role), Tables: pattern(), Part: pattern()})
		}
		table, want := names[rnd.IntN(3)], acl.Rights(1+rnd.IntN(3))
		may := func(name string) bool {
			var have acl.Rights
			for _, g := range r.Users["ada"].Grants {
				if p := r.Roles[g.Role].Privileges[0]; matches(g.Tables, table) && matches(p.Tables, table) && matches(g.Part, name) && matches(p.Part, name) {
					have |= acl.AerospikeRoles[p.Name]
				}
			}
			return have&want == want
		}
		parts, err := guardOf(&r).Parts(&Caller{name: "ada"}, want, table)
		for _, name := range append(names, "") {
			about := fmt.Sprintf("%v on %q of %s by %s", want, name, table, r.Text())
			require.Equal(t, may(name), err == nil && parts.Has([]byte(name)), about)
			require.Equal(t, may(name+"z"), err == nil && parts.HasAll([]byte(name)), about)
			require.True(t, !may(name) || parts.HasSome([]byte(name[:len(name)/2])), about)
		}
	}
}

// Requests of one connection run at once. None may put what it has worked out of older rules into force.
func TestRevokeHoldsAgainstConcurrentChecks(t *testing.T) {
	var rules atomic.Pointer[acl.Rules]
	g, ada, granted := NewGuard(true, rules.Load), &Caller{name: "ada"}, with(t, grantOf("ada", "reader", "*"))
	var checks sync.WaitGroup
	defer checks.Wait()
	for range 200 {
		rules.Store(granted)
		checks.Go(func() { _ = g.May(ada, acl.Read, "t") })
		require.NoError(t, g.May(ada, acl.Read, "t"))
		rules.Store(&acl.Rules{})
		require.ErrorIs(t, g.May(ada, acl.Read, "t"), acl.ErrRefused)
	}
}
