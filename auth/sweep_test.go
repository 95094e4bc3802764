package auth

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

func TestSweepForgetsWhoHasGone(t *testing.T) {
	r := limited(t, ample)
	changed(t, &r, acl.Change{Do: acl.DoAddToken, User: "ada", Hash: secrets.HashToken("arion_1")})
	g := guardOf(&r)
	ada, err := g.Authorize(secrets.Bearer("arion_1"), at("10.0.0.1"))
	require.NoError(t, err)
	now := time.Now().Add(time.Hour)
	g.Meter(ada).Take(false, 0, now)
	g.wrong.entries = map[netip.Addr]time.Time{ada.from: now}
	keptAfter := func(d time.Duration) []int {
		g.sweep(now.Add(d))
		return []int{len(g.logins.entries), len(g.usage.meters), len(g.wrong.entries)}
	}
	require.Equal(t, []int{0, 1, 1}, keptAfter(50*time.Second))
	require.Equal(t, []int{0, 1, 1}, keptAfter(100*time.Second), "it is too soon for another sweep")
	require.Equal(t, []int{0, 0, 0}, keptAfter(110*time.Second))
}

func TestNewConnectionStartsASweep(t *testing.T) {
	g := guardOf(new(&acl.Rules{}))
	g.wrong.entries = map[netip.Addr]time.Time{{}: time.Now().Add(-time.Hour)}
	g.swept.Store(-int64(sweepEvery))
	g.Stranger(&Caller{})
	require.Empty(t, g.wrong.entries)
}

func TestSweepGivesNobodyMoreQuota(t *testing.T) {
	g := guardOf(new(limited(t, acl.QuotaChange{Bytes: new(uint32(1)), Connections: new(uint32(1))})))
	old, slot, now := &Caller{name: "ada"}, new(Slot), time.Now()
	require.NoError(t, g.Occupy(slot, old))
	g.Meter(old).Answered(2*3600, now)

	now = now.Add(time.Hour)
	g.sweep(now)
	require.False(t, g.Meter(&Caller{name: "ada"}).Take(false, 1, now), "a debt is kept")

	now = now.Add(2 * time.Hour)
	g.sweep(now)
	require.Empty(t, g.usage.meters)
	require.True(t, g.Meter(&Caller{name: "ada"}).Take(false, 1, now))
	require.False(t, g.Meter(old).Take(false, 1, now), "the old connection shares the new meter")
	require.NoError(t, g.Occupy(slot, old))
	require.Equal(t, 1, g.Connections("ada"))
}
