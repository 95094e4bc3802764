package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// For raft and gossip alike, what is set wins over what is derived, and advertise over listen.
func TestOwnAddressesOfRaftAndGossip(t *testing.T) {
	for name, tc := range map[string]struct{ listen, advertise, binds, tells string }{
		"neither":   {"", "", `^0\.0\.0\.0:[12]4801$`, `^outside:[23]0001$`},
		"listen":    {"inside:7", "", "^inside:7$", "^inside:7$"},
		"advertise": {"", "proxy:8", `^0\.0\.0\.0:[12]4801$`, "^proxy:8$"},
		"both":      {"inside:7", "proxy:8", "^inside:7$", "^proxy:8$"},
	} {
		c := Default()
		c.RPC.Listen, c.RPC.Advertise = "0.0.0.0:34801", "outside:40001"
		c.Raft.Listen, c.Raft.Advertise = tc.listen, tc.advertise
		c.Gossip = Gossip{Listen: tc.listen, Advertise: tc.advertise}

		require.Regexp(t, tc.binds, c.RaftListen(), name)
		require.Regexp(t, tc.binds, c.GossipListen(), name)
		require.Regexp(t, tc.tells, c.RaftAddress(), name)
		require.Regexp(t, tc.tells, c.GossipAddress(), name)
	}
}

// Callers without proof must not be served on an interface that the operator has not chosen.
func TestAnonymousPortIsBesideTheOneThatIsBound(t *testing.T) {
	c := Default()
	c.RPC.Listen, c.RPC.Advertise = "10.0.0.1:34801", "outside:40001"
	_, port := c.AnonymousListen()
	require.Zero(t, port)

	c.TLS.AnonymousPortOffset = -1000
	host, port := c.AnonymousListen()
	require.Equal(t, "10.0.0.1", host)
	require.Equal(t, 33801, port)
}

// Behind a wildcard or a proxy, a meta server finds itself by the address that others dial.
func TestMetaServerIsKnownByItsAdvertisedAddress(t *testing.T) {
	c := Default()
	c.Meta.Servers, c.RPC.Listen = []string{"a:34601", "b:34601", "c:34601"}, "a:34601"
	c.RPC.Advertise = "d:34601"
	require.ErrorContains(t, c.ValidateMeta(), "own address d:34601")

	c.RPC.Advertise = "b:34601"
	require.NoError(t, c.ValidateMeta())
	seeds, err := c.GossipSeeds()
	require.NoError(t, err)
	require.Equal(t, []string{"a:14601", "c:14601"}, seeds)
}
