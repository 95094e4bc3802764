package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// shown returns the partition numbers of the shards that a client is told of.
func (c client) shown() (all []int32) {
	for _, a := range receive(c.t, c.assignments("t")).Namespaces["t"].Assignments {
		all = append(all, shardID(a.Shard).partition())
	}
	return all
}

func TestWhatPythonIsShown(t *testing.T) {
	t.Parallel()
	require.Equal(t, []int32{0}, serve(t, gatetest.Options{}).dialPython("bob").shown())
	seen := serve(t, gatetest.Options{Shards: 2, Envs: map[string]string{setting.PythonShardsName: "real"}})
	require.Equal(t, []int32{0, 1}, seen.dialPython("bob").shown())
	require.Equal(t, []int32{firstSide, firstSide + 1, keyedPartition}, serve(t, gatetest.Options{Shards: 2}).dialPython("bob").shown())
}

func TestRangeUnderAPartitionKeySparesTheOthers(t *testing.T) {
	_, c := fourPartitions(t)
	for _, tenant := range tenants {
		c.write(under(tenant, "r-"+tenant, "v", nil))
	}
	for _, records := range []*wire.WriteRequest{deletesRange("r", "s"), deletesRange("r-bar", "r-bas")} { // in several partitions, and in one
		err := c.try(records)
		require.Equal(t, codes.FailedPrecondition, status.Code(err))
		require.ErrorContains(t, err, "nothing was deleted")
	}
	c.write(deletesRange("q", "r"))
	c.write(deletesRange("r", ""))
	require.Equal(t, []string{"r-bar", "r-foo", "r-my-key"}, c.list(bounds{}))

	for _, partition := range c.shown() { // as without a partition key
		if partition == keyedPartition {
			require.Empty(t, c.list(bounds{}))
			c.write(puts("r1", "r2", "r3", "r4"))
		}
		c.at(partition).write(deletesRange("r", "s"))
	}
	require.Len(t, c.list(bounds{}), 4, "the range is deleted once")
	require.Equal(t, codes.FailedPrecondition, status.Code(c.try(deletesRange("r", "s"))))
}

func TestSideShardsHaveNoRecords(t *testing.T) {
	_, c := fourPartitions(t)
	c.write(puts("a"))
	side := c.at(firstSide + goHome)
	require.Empty(t, side.list(bounds{}))
	require.Equal(t, []string{""}, side.values(&wire.GetRequest{ComparisonType: wire.KeyComparisonType_HIGHER, IncludeValue: true}))
	require.Equal(t, codes.InvalidArgument, status.Code(side.try(puts("a"))))
	require.Equal(t, notLeader, infoOf(c.at(firstSide+4).try(deletesRange("a", "b"))).GetReason())
}

func TestSideShardsResumeNotificationsExactly(t *testing.T) {
	_, c := fourPartitions(t)
	side := c.at(firstSide + goHome)
	s := side.subscribe(nil)
	c.subscribe(nil) // has a first message
	c.write(puts("a"))
	b := receive(t, s)
	require.Equal(t, side.shard, b.Shard)
	require.Equal(t, []string{"a"}, keysOf(b))

	s = side.subscribe(&b.Offset)
	first := receive(t, s)
	require.Equal(t, b.Offset, first.Offset)
	require.Empty(t, first.Notifications)
	c.write(puts("foo"))
	require.Equal(t, []string{"foo"}, keysOf(receive(t, s)))
}
