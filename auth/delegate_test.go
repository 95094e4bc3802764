package auth

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIdentitySurvivesForwarding(t *testing.T) {
	var d Delegates
	for _, sent := range []*Caller{
		nil, {groups: []string{}}, {name: "server", node: true, groups: []string{}}, {barred: true, from: netip.MustParseAddr("10.0.0.1"), groups: []string{}},
		{name: "oidc:ada", token: "hash", groups: []string{"group:a", "group:b"}, from: netip.MustParseAddr("fe80::1%eth0")},
	} {
		got, err := d.Caller(sent.AppendIdentity(nil))
		require.NoError(t, err)
		require.Equal(t, sent, got)
		again, err := d.Caller(sent.AppendIdentity(nil))
		require.NoError(t, err)
		require.Same(t, got, again, "so that its rights stay cached")
	}
}

func TestForwardedIdentityGainsNothing(t *testing.T) {
	expired := &Caller{name: "oidc:ada"}
	expired.expired.Store(true)
	got, err := new(Delegates).Caller(expired.AppendIdentity(nil))
	require.NoError(t, err)
	require.True(t, got.barred)

	got, err = new(Delegates).Caller((&Caller{name: "root\x00\x00admins"}).AppendIdentity(nil))
	require.NoError(t, err)
	require.False(t, got.mayAll())
	require.Empty(t, got.groups)

	for _, malformed := range []string{"\x00", "\x00\x00root\x00", "\x80\x00root\x00\x00", "\x00host\x00root\x00\x00"} {
		_, err = new(Delegates).Caller([]byte(malformed))
		require.ErrorIs(t, err, errIdentity)
	}
}
