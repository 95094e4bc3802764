package aerospike

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestTheEndOfATransactionPassesThrottles(t *testing.T) {
	leader, follower := pair(t)
	for i, s := range []*server{leader, follower} {
		c, a, b, large := s.dial("root"), 10*i+1, 10*i+2, 10*i+3
		one, two := c.lock(a), c.lock(b)
		leader.Set("replica.write_throttling_by_size", "1*reject*0")
		leader.Set("replica.read_throttling_by_size", "1*reject*0")
		c.expect(aerospike.OK, add("s", large, 1).op(bins.OpWrite, bins.ParticleBytes, "b", strings.Repeat("v", 10_000)))
		seen, _ := c.call(get("s", large).in(one)).Fields.Txn()
		c.call(get("s", large))
		c.expect(aerospike.Overload, get("s", large))
		c.expect(aerospike.Overload, add("s", large, 1))

		c.expect(aerospike.OK, about("s", large).flags(aerospike.Info1Read|aerospike.Info1NoBins, 0, 0, aerospike.Info4Verify).in(seen))
		c.expect(aerospike.OK, commit(a))
		c.expect(aerospike.OK, rolling(a, aerospike.Info4RollForward).in(one))
		c.expect(aerospike.OK, remove(aerospike.MonitorSet, a))
		rolls := []roll{{[]byte(digestOf("s", b)), aerospike.Info4RollBack, two.ID}}
		require.Equal(t, []uint8{aerospike.OK}, s.resolver.send(gatetest.Table, rolls))
		leader.Set("replica.write_throttling_by_size", "")
		leader.Set("replica.read_throttling_by_size", "")
		require.Equal(t, 10, number(c.call(get("s", a))))
		c.expect(aerospike.OK, add("s", b, 1))
	}
}

func TestThrottlesOnlySlowScansAndQueries(t *testing.T) {
	skip.IfShort(t)
	leader, follower := pair(t)
	all := leader.dial("root").fill(200)
	leader.createIndex()
	leader.Set("replica.read_throttling", "2*reject*0")
	leader.Set("replica.read_throttling_by_size", "20K*reject*0")
	require.ElementsMatch(t, all, leader.dial("root").numbers(scan("s")))
	require.ElementsMatch(t, all, follower.dial("root").numbers(scan("s")))
	require.ElementsMatch(t, all, leader.dial("root").numbers(scan("s").with(aerospike.FieldIndexRange, rangeOfN(0, 1000))))
	require.Zero(t, leader.Host.Throttles().Table(gatetest.Table).Counts.Read.Rejected.Load())
}

func TestATruncationCountsOnce(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Shards: 8})
	s.Set("replica.write_throttling", "1*reject*0")
	require.Equal(t, "ok", s.dial("root").ask("truncate:namespace=t;set=s"))
	require.Zero(t, s.Throttled())
}
