package oxia

import (
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestWhichAddressesNameOneServer(t *testing.T) {
	for authority, want := range map[string]bool{"db1:34801": true, "db1:6648": true, "localhost:6648": true, "db:34801": false, "db1": false, "": false} {
		require.Equal(t, want, namesOneServer(authority, "db1:34801"), authority)
	}
}

func TestDetourFollowsTheLossOfFollowers(t *testing.T) {
	n, _ := alone(t)
	first, second := serve(t, gatetest.Options{}), serve(t, gatetest.Options{})
	followers := []string{first.address, second.address}
	table := namespace{leaders: []string{"self:1", "other:1"}, others: [][]string{followers, followers}}
	d := detour{service: n.service, followers: func(int32, uint16) []string { return followers }}
	defer d.end()
	sentTo := func() []string {
		a := n.service.assign(table, audience{})
		d.apply(t.Context(), table, &a)
		return slices.Concat(a.servers...)
	}
	require.Equal(t, []string{first.address, "other:1"}, sentTo())

	first.service.leaving.Store(true)
	<-d.lost()
	d.abandon()
	require.Equal(t, []string{second.address, "other:1"}, sentTo())

	second.service.leaving.Store(true)
	<-d.lost()
	d.abandon()
	require.Equal(t, []string{"self:1", "other:1"}, sentTo(), "no follower is left")

	listed := assignment{servers: []servers{{"self:1", "other:1"}}}
	d.apply(t.Context(), table, &listed)
	require.Equal(t, []servers{{"self:1", "other:1"}}, listed.servers, "a client with a list needs no detour")
}

func TestPingTellsAFrozenServerFromADeadOne(t *testing.T) {
	skip.IfShort(t)
	n, _ := alone(t)
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	_, port, err := net.SplitHostPort(frozen.Addr().String())
	require.NoError(t, err)
	address := "localhost:" + port
	if _, err := net.DefaultResolver.LookupHost(t.Context(), "localhost"); err != nil {
		address = frozen.Addr().String() // a minimal system has no /etc/hosts
	}
	require.Equal(t, silent, n.service.ping(t.Context(), address))
	require.NoError(t, frozen.Close())
	require.Equal(t, gone, n.service.ping(t.Context(), frozen.Addr().String()))
}

func TestAFailedLookupDoesNotProveAServerGone(t *testing.T) {
	dialling := func(lookup net.DNSError) error { return &net.OpError{Op: "dial", Err: &lookup} }
	require.True(t, provesGone(dialling(net.DNSError{IsNotFound: true})))
	require.False(t, provesGone(dialling(net.DNSError{IsTimeout: true})))
	require.False(t, provesGone(dialling(net.DNSError{IsTemporary: true})))
}
