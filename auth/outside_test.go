package auth

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
)

func TestOutsidersUseRecordsButDoNotAdminister(t *testing.T) {
	g := NewGuard(false, func() *acl.Rules { return nil })
	inside, outside := g.Connected(conn{remote: at("127.0.0.1")}), g.Connected(conn{remote: at("192.0.2.1")})
	require.NoError(t, g.May(outside, acl.Control, ""), "an ordinary cluster without logins")

	g.IsOutside = func(ip netip.Addr) bool { return !ip.IsLoopback() }
	forwarded, err := new(Delegates).Caller(outside.AppendIdentity(nil))
	require.NoError(t, err)
	for _, who := range []*Caller{outside, forwarded} {
		require.NoError(t, g.May(who, acl.Read|acl.Write|acl.List|acl.Script, "temp"))
		require.False(t, g.Stranger(who))
		require.ErrorIs(t, g.Enter(who, needs.Need{Scope: needs.ForNodes}), acl.ErrRefused)
		for _, right := range []acl.Rights{acl.Create, acl.Drop, acl.Metadata, acl.Control, acl.Grant} {
			require.ErrorIs(t, g.May(who, right|acl.Read, "temp"), ErrOutside)
			require.False(t, g.MayAnywhere(who, right))
		}
	}
	for _, who := range []*Caller{inside, Server, nil} {
		require.NoError(t, g.May(who, acl.Control, ""))
		require.NoError(t, g.Enter(who, needs.Need{Scope: needs.ForNodes}))
	}
}
