package aerospike

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

// intercept stands between a server and the leader. f gets the number of each call, from 1.
func (s *server) intercept(f func(n int32, send func() error) error) {
	var calls atomic.Int32
	s.Intercept.Store(new(func(send func() error) error { return f(calls.Add(1), send) }))
}

func TestForwardedCommandsKeepTheirMeaning(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	c.fill(4)
	expiring := add("s", 1, 10).flags(0, aerospike.Info2GenerationEqual, 0, 0)
	expiring.Generation, expiring.TTL = 1, 1000
	c.expect(aerospike.OK, expiring)
	c.expect(aerospike.WrongGeneration, expiring)
	require.NotZero(t, c.call(get("s", 1)).TTL)
	direct := leader.dial("root")
	for _, m := range []request{get("s", 1), get("s", 9), get("s", 3).below(2), about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "", "")} {
		require.Equal(t, direct.call(m), c.call(m))
	}
	filtered := batch(get("s", 0), get("s", 3), get("s", 3).below(4)).below(2)
	require.Equal(t, []uint8{aerospike.OK, row.FilteredOut, aerospike.OK, aerospike.OK}, results(c.stream(filtered)))
}

func TestForwardedReadRenewsOnlyForWhoMayWrite(t *testing.T) {
	leader, follower := pair(t)
	c, write, read := leader.dial("root"), add("s", 1, 1), get("s", 1)
	write.TTL, read.TTL = 1000, 100 // percent: due after a second
	expiry := int64(c.call(write).TTL) + aerospike.ExpiryEpochUnix
	leader.Await("the next second", func() bool { return expiry-time.Now().Unix() < 1000 })
	for _, user := range []string{"bob", "ada"} {
		follower.dial(user).expect(aerospike.OK, read)
		after := c.call(get("s", 1))
		require.Equal(t, user == "ada", int64(after.TTL)+aerospike.ExpiryEpochUnix > expiry, user)
		require.EqualValues(t, 1, after.Generation, "a renewal is no write of the client")
	}
}

func TestWriteWithALostReplyCountsOnce(t *testing.T) {
	_, follower := pair(t)
	c := follower.dial("root")
	follower.intercept(func(n int32, send func() error) error {
		if err := send(); n > 1 {
			return err
		}
		return kv.ErrTimeout
	})
	c.expect(aerospike.OK, add("s", 1, 1))
	require.Equal(t, 1, number(c.call(get("s", 1))))
}

func TestWriteWaitsForAnElection(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	follower.SetLeader("")
	hasty := add("s", 1, 100)
	hasty.Timeout = 30
	c.expect(aerospike.Timeout, hasty)

	follower.SetLeader("deposed")
	follower.intercept(func(n int32, send func() error) error {
		if n > 1 {
			return send()
		}
		follower.SetLeader(leader.self.Address)
		return kv.ErrNotLeader
	})
	c.expect(aerospike.OK, add("s", 1, 1))
	require.Equal(t, 1, number(c.call(get("s", 1))))
}

func TestForwardedWritesToARecordKeepTheirOrder(t *testing.T) {
	_, follower := pair(t)
	follower.intercept(func(n int32, send func() error) error {
		if n == 1 {
			return kv.ErrNotLeader
		}
		return send()
	})
	c, m := follower.dial("root"), batch(add("s", 1, 1), remove("s", 1), add("s", 1, 5))
	m.Timeout = 60_000
	require.Equal(t, make([]uint8, 4), results(c.stream(m)))
	require.Equal(t, 5, number(c.call(get("s", 1))))
}

// A server is elected while it takes the rows in: it rejects the first ones only.
func TestOvertakenWriteIsNotRepeated(t *testing.T) {
	s, _ := alone(t)
	one, _ := s.detached()
	rows := one.parsed(add("s", 1, 1), add("s", 2, 1), remove("s", 1))
	rows[2].refuse(aerospike.OK)
	require.True(t, slices.Equal(rows[1:2], unanswered(rows)))
	require.Equal(t, aerospike.KeyBusy, rows[0].result())
}

// Rows that repeat a large one cost their sender 25 bytes each.
func TestRepeatedRowsAreForwardedInPieces(t *testing.T) {
	_, follower := pair(t)
	var inFlight atomic.Int64
	const size = 400 << 10
	follower.intercept(func(_ int32, send func() error) error {
		assert.LessOrEqual(t, inFlight.Add(size), int64(forwardBytes))
		defer inFlight.Add(-size)
		return send()
	})
	m := batch(add("s", 0, 1).op(bins.OpWrite, bins.ParticleBytes, "b", strings.Repeat("x", size)))
	rows := u64(30)[4:] + string(m.Fields.Get(aerospike.FieldBatch)[4:])
	for i := range 29 {
		rows += "\x00\x00\x00\x00" + digestOf("s", i+1) + string(rune(rowRepeats))
	}
	answers, _ := follower.dial("root").stream(m.with(aerospike.FieldBatch, rows))
	require.Len(t, answers, 30)
	require.Positive(t, follower.Sent.Load())
}

func TestAttemptsInVainCostNoQuota(t *testing.T) {
	leader, follower := pair(t)
	for _, s := range []*server{leader, follower} {
		require.NoError(t, s.changeRules(acl.Change{Do: acl.DoAll, Steps: []acl.Change{
			{Do: acl.DoCreateRole, Role: "few", Rights: acl.Read, Quota: acl.QuotaChange{Reads: new(uint32(1))}},
			{Do: acl.DoGrant, User: "fay", Role: "few", Tables: "t"},
		}}))
	}
	follower.intercept(func(n int32, send func() error) error {
		if n < 5 {
			return kv.ErrTimeout
		}
		return send()
	})
	follower.dial("fay").expect(aerospike.NotFound, get("s", 1))
}

func TestFrozenLeaderIsLeftOnceAnotherIsKnown(t *testing.T) {
	skip.IfShort(t)
	leader, follower := pair(t)
	all := leader.dial("root").fill(10)
	follower.SetLeader(frozen(t, func() { follower.SetLeader(leader.self.Address) }))
	require.ElementsMatch(t, all, follower.dial("root").numbers(scan("s")))
}

func TestServerWithoutTheTableFindsItsLeader(t *testing.T) {
	leader, empty := pair(t)
	empty.Drain()
	empty.dial("ada").expect(aerospike.OK, add("s", 1, 1))
	empty.dial("bob").expect(aerospike.RoleViolation, add("s", 1, 1))
	empty.dial("root").expect(aerospike.Timeout, add("s", 1, 1).with(aerospike.FieldNamespace, "none"))
	require.Equal(t, 1, number(leader.dial("root").call(get("s", 1))))
}

// Every other reply is lost.
func TestForwardedQueriesResume(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(30)
	leader.createIndex()
	follower.Set(setting.IndexesName, indexOfN(t))
	follower.intercept(func(n int32, send func() error) error {
		if err := send(); n%2 == 0 {
			return err
		}
		return kv.ErrTimeout
	})
	c := follower.dial("root")
	require.ElementsMatch(t, all, c.numbers(scan("s")))
	require.ElementsMatch(t, all[:3], c.numbers(scan("s").below(3)))
	require.ElementsMatch(t, all[5:26], c.numbers(between(5, 25)))
	require.Len(t, c.numbers(scan("s").with(aerospike.FieldMaxRecords, u64(10))), 10)
	require.Len(t, c.numbers(between(5, 25).with(aerospike.FieldMaxRecords, u64(4))), 4)
}

// The leader's page ends among records that only this server can tell to be unwanted.
func TestForwardedQueriesGoOnBehindPagesWithoutAMatch(t *testing.T) {
	skip.IfShort(t)
	leader, follower := pair(t)
	c := leader.dial("root")
	for i := range 24 {
		c.expect(aerospike.OK, add([]string{"s", "other"}[min(i%6, 1)], i, i).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", 300<<10)))
	}
	leader.createIndex()
	follower.Set(setting.IndexesName, indexOfN(t))
	require.ElementsMatch(t, []int{0, 6, 12, 18}, follower.dial("root").numbers(scan("s")))
	require.ElementsMatch(t, []int{0, 6}, follower.dial("root").numbers(between(0, 99).below(7)))
}

// A client that pages through a namespace names up to 4096 pieces.
func TestPatienceOfAScanIsRenewedByProgressOnly(t *testing.T) {
	leader, follower := pair(t)
	exhausted := func(s *server) (*query, time.Time) {
		one, _ := s.detached()
		q := &query{left: everyRecord, part: key.Slots{To: key.SlotCount / 2}, until: time.Unix(1, 0)}
		q.bind(one, &new(scan("s")).Message, q)
		return q, q.until
	}
	leader.dial("root").fill(20)
	for _, s := range []*server{leader, follower} {
		q, _ := exhausted(s)
		_, err := q.sendPart()
		require.NoError(t, err)
		assert.Zero(t, q.until, "a long scan may meet a second election")
	}
	follower.SetLeader("")
	q, before := exhausted(follower)
	require.NoError(t, q.send(slotsOf(7)))
	require.Equal(t, before, q.until, "the next piece does not wait anew")
}

func TestRevokedRightStopsAForwardedScan(t *testing.T) {
	leader, follower := pair(t)
	require.NoError(t, leader.changeRules(acl.Change{Do: acl.DoRevoke, User: "bob", Role: "reader", Tables: "t"}))
	require.Equal(t, []uint8{aerospike.RoleViolation}, results(follower.dial("bob").stream(scan("s"))))
}
