package auth

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/quota"
)

func limited(t testing.TB, q acl.QuotaChange) *acl.Rules {
	return with(t, acl.Change{Do: acl.DoCreateRole, Role: "app", Rights: acl.Read, Quota: q},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "app", Tables: "shop", Part: "eu:*"},
		acl.Change{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: "temp*"},
		acl.Change{Do: acl.DoGrant, User: acl.Anonymous, Role: "app", Tables: "*"})
}

func TestRates(t *testing.T) {
	r := limited(t, acl.QuotaChange{Reads: new(uint32(100)), Writes: new(uint32(10)), Bytes: new(uint32(1000))})
	g, now := guardOf(&r), time.Now()
	meter := func() *quota.Meter { return g.Meter(&Caller{name: "ada"}) } // of a new connection each time
	passing := func(write bool) (n int) {
		for n < 1000 && meter().Take(write, 0, now) {
			n++
		}
		return n
	}
	require.Equal(t, 100, passing(false))
	require.Equal(t, 10, passing(true))
	require.True(t, g.Meter(&Caller{}).Take(false, 0, now), "another user of the role")
	changed(t, &r, acl.Change{Do: acl.DoCreateUser, User: "bob"})
	meter().Refund(false, 0)
	require.Equal(t, 1, passing(false), "new rules fill no bucket")
	now = now.Add(time.Second / 2)
	require.Equal(t, 50, passing(false))
	meter().Answered(5000, now)
	now = now.Add(3 * time.Second)
	require.Zero(t, passing(false), "the answer is not paid for")
	now = now.Add(time.Hour)
	require.Equal(t, 100, passing(false), "a pause saves up one second")
}

func TestConnectionQuota(t *testing.T) {
	r := limited(t, acl.QuotaChange{Connections: new(uint32(1))})
	g, ada := guardOf(&r), &Caller{name: "ada"}
	var first, second Slot
	require.NoError(t, g.Occupy(&first, &Caller{}))
	require.Equal(t, map[Origin]int{{User: acl.Anonymous}: 1}, g.Unproven())
	require.NoError(t, g.Occupy(&first, ada))
	require.Zero(t, g.Connections(acl.Anonymous), "a login moves the connection")
	changed(t, &r, acl.Change{Do: acl.DoCreateUser, User: "bob"})
	require.ErrorIs(t, g.Occupy(&second, ada), ErrQuota)
	require.NoError(t, g.Occupy(&first, ada))
	g.Vacate(&first)
	require.NoError(t, g.Occupy(&first, ada), "a late request takes no slot")
	require.NoError(t, g.Occupy(&second, ada))
}

// checkOfGet is all that a get asks of the guard, in the connection and in the gate.
func checkOfGet(t testing.TB, q acl.QuotaChange, table string) func() {
	r := limited(t, q)
	g, c, slot, now, hashKey := guardOf(&r), &Caller{name: "ada"}, new(Slot), time.Now(), []byte("eu:7")
	return func() {
		parts, err := g.Parts(c, acl.Read, table)
		if err != nil || g.Lapsed(c) || g.Occupy(slot, c) != nil || !parts.Has(hashKey) || !g.Meter(c).Take(false, 32, now) {
			t.Fatal("refused")
		}
	}
}

var ample = acl.QuotaChange{Reads: new(uint32(1e9))}

func TestCheckDoesNotAllocate(t *testing.T) {
	require.Zero(t, testing.AllocsPerRun(100, checkOfGet(t, ample, "temp")))
	require.Zero(t, testing.AllocsPerRun(100, checkOfGet(t, ample, "shop")))
}

func BenchmarkCheckOfGet(b *testing.B) {
	run := func(name string, q acl.QuotaChange, table string) {
		b.Run(name, func(b *testing.B) {
			check := checkOfGet(b, q, table)
			b.ReportAllocs()
			for b.Loop() {
				check()
			}
		})
	}
	run("table", acl.QuotaChange{}, "temp")
	run("part", acl.QuotaChange{}, "shop")
	run("quota", ample, "temp")
}

func TestQuotaHoldsUnderConcurrentRequests(t *testing.T) {
	g, now := guardOf(new(limited(t, acl.QuotaChange{Reads: new(uint32(100)), Connections: new(uint32(3))}))), time.Now()
	var connections sync.WaitGroup
	for range 8 {
		connections.Go(func() {
			ada := &Caller{name: "ada"}
			_ = g.Occupy(new(Slot), ada)
			for range 50 {
				g.Meter(ada).Take(false, 0, now)
			}
		})
	}
	connections.Wait()
	require.Equal(t, 3, g.Connections("ada"))
	require.EqualValues(t, 8-3+8*50-100, g.OverQuota())
}

func TestRequestLargerThanTheQuota(t *testing.T) {
	r := limited(t, acl.QuotaChange{Writes: new(uint32(1)), Bytes: new(uint32(1000))})
	g, ada, began := guardOf(&r), &Caller{name: "ada"}, time.Now()
	passes := func(after time.Duration) bool { return g.Meter(ada).Take(true, 10_000, began.Add(after)) }
	require.True(t, passes(0), "or it never would")
	require.False(t, passes(9*time.Second))
	require.True(t, passes(9*time.Second+1))
	changed(t, &r, acl.Change{Do: acl.DoQuota, Role: "app", Quota: acl.QuotaChange{Bytes: new(uint32(2000))}})
	require.True(t, passes(9*time.Second+1), "raising the quota clears the debt")
}

// `doctor` tells by these whether anonymous access can be taken away.
func TestUnprovenClientsAreRememberedForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := guardOf(new(with(t, acl.Change{Do: acl.DoFrom, User: "office", From: network("10.0.0.0/8")}, grantOf("office", "reader", "*"))))
		var slot Slot
		require.NoError(t, g.Occupy(new(Slot), g.Connected(conn{remote: at("192.0.2.1")})), "gets nothing, and is not listed")
		require.NoError(t, g.Occupy(&slot, g.Connected(conn{remote: at("10.0.0.1")})))
		office := Origin{netip.MustParseAddr("10.0.0.1"), "office"}
		time.Sleep(2 * unprovenLife)
		require.Equal(t, map[Origin]int{office: 1}, g.Unproven())
		g.Vacate(&slot)
		g.Vacate(&slot)
		time.Sleep(unprovenLife)
		require.Equal(t, map[Origin]int{office: 0}, g.Unproven())
		time.Sleep(1)
		require.Empty(t, g.Unproven())
	})
}

// The model is the bucket of the textbooks, in thousandths: it holds a second's worth, and admits while it is not empty.
func TestMeterAgainstTokenBucket(t *testing.T) {
	const requestRate, byteRate = 20, 1000
	m := guardOf(new(limited(t, acl.QuotaChange{Reads: new(uint32(requestRate)), Bytes: new(uint32(byteRate))}))).Meter(&Caller{name: "ada"})
	random, now := rand.New(rand.NewPCG(5, 5)), time.Now()
	requests, volume := requestRate*1000, byteRate*1000
	for i := range 3000 {
		ms, size := random.IntN(20<<(i/100%4)), random.IntN(10<<(i/500))
		now = now.Add(time.Duration(ms) * time.Millisecond)
		requests, volume = min(requests+ms*requestRate, requestRate*1000), min(volume+ms*byteRate, byteRate*1000)
		admitted := requests > 0 && volume > 0
		switch require.Equal(t, admitted, m.Take(false, size, now), i); {
		case !admitted:
		case random.IntN(4) == 0:
			m.Refund(false, size)
		default:
			m.Answered(size, now)
			requests, volume = requests-1000, volume-2*size*1000
		}
	}
}
