package oxia

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/generation"
	"github.com/arionkv/arion/test/gatetest"
)

// The tests in this file hold single rules of the protocol that the model in model_test.go leaves out.

func TestKeysAreListedAsByARealServer(t *testing.T) {
	_, c := alone(t)
	want := strings.Fields(`A a a-b a.b ab b z é a-/a ab/x a/ a/a b/a / /a /b //
		a/b/c a//a /a/ /a/a /a/a-1 /a// /b/c /usersx/a /users/ /users/alice /users// /a/b/c /users/alice/x`)
	c.write(puts(slices.Sorted(slices.Values(want))...))
	require.Equal(t, want, c.list(bounds{}))
	require.Equal(t, []string{"/users/", "/users/alice"}, c.list(bounds{start: "/users/", end: "/users//"}), "no grandchildren")
	require.Equal(t, []string{"/a"}, c.list(bounds{start: "/a", end: "/b"}))
}

func TestTimestampsOfARecord(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	c := serve(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(ahead.Load()) }}).dial("root")
	changes := c.subscribe(nil)
	first := c.write(puts("a", "b")).Puts
	created := first[0].Version.CreatedTimestamp
	for _, same := range []uint64{first[0].Version.ModifiedTimestamp, first[1].Version.CreatedTimestamp, receive(t, changes).Timestamp} {
		require.Equal(t, created, same, "a request has one time")
	}

	ahead.Store(int64(time.Minute))
	second := c.write(puts("a")).Puts[0].Version
	require.Equal(t, created, second.CreatedTimestamp)
	require.Greater(t, second.ModifiedTimestamp, created)
	read, err := c.tryRead(gets("a")...)
	require.NoError(t, err)
	require.True(t, proto.Equal(second, read[0].Version))

	c.write(deletes("a"))
	require.Greater(t, c.write(puts("a")).Puts[0].Version.CreatedTimestamp, created)
}

func TestMigrationMaySetVersionAndCount(t *testing.T) {
	_, other := pair(t, gatetest.Options{})
	c := other.dial("root")
	for _, n := range []int64{700, 0} { // 0 is a value like any other
		got := c.write(only(&wire.PutRequest{Key: "a", OverrideVersionId: new(2 * n), OverrideModificationsCount: &n})).Puts[0].Version
		require.Equal(t, []int64{2 * n, n}, []int64{got.VersionId, got.ModificationsCount})
		next := c.write(only(&wire.PutRequest{Key: "a", ExpectedVersionId: new(2 * n)})).Puts[0]
		require.Equal(t, wire.Status_OK, next.Status)
		require.Equal(t, n+1, next.Version.ModificationsCount)
	}
}

// Inside the server, small negative numbers mean "no condition" and "no session".
func TestNegativeNumbersAreNotTakenForAbsentOnes(t *testing.T) {
	_, c := alone(t)
	c.write(puts("a"))
	for _, n := range []int64{-1, -2, -3, math.MinInt64} {
		got := c.write(&wire.WriteRequest{
			Puts:    []*wire.PutRequest{{Key: "a", ExpectedVersionId: &n}, {Key: "a", SessionId: &n}},
			Deletes: []*wire.DeleteRequest{{Key: "a", ExpectedVersionId: &n}},
		})
		require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, got.Puts[0].Status, n)
		require.Equal(t, wire.Status_SESSION_DOES_NOT_EXIST, got.Puts[1].Status, n)
		require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, got.Deletes[0].Status, n)
	}
	require.Equal(t, []string{"a"}, c.values(gets("a")...))
}

// The Python client shows an absent value as None.
func TestEmptyValueIsPresent(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	leader.dial("root").write(only(&wire.PutRequest{Key: "a"}))
	floor := []*wire.GetRequest{{Key: "b", IncludeValue: true, ComparisonType: wire.KeyComparisonType_FLOOR}}
	for _, c := range []client{leader.dial("root"), other.dial("root")} {
		for _, read := range [][]*wire.GetRequest{gets("a"), gets("a", "a"), floor} {
			found, err := c.tryRead(read...)
			require.NoError(t, err)
			require.Equal(t, []byte{}, found[0].Value)
		}
	}
}

func TestShardsShareNothing(t *testing.T) {
	t.Parallel()
	low := serve(t, gatetest.Options{Shards: 2}).dial("root")
	high := low.at(1)
	for _, c := range []client{low, high} { // whatever the hash of the key
		require.Zero(t, c.write(indexedAs("k", "second")).Puts[0].Version.VersionId)
		require.Equal(t, "q-00000000000000000001", c.write(nextOf("q")).Puts[0].GetKey())
	}
	id := low.session()
	require.Equal(t, wire.Status_SESSION_DOES_NOT_EXIST, high.own(id, "e"))
	require.Equal(t, noSession, infoOf(high.beat(id)).GetReason())
	require.Equal(t, noSession, infoOf(high.end(id)).GetReason())
	require.NoError(t, low.beat(id))

	low.write(deletesRange("", "z"))
	require.Empty(t, low.list(bounds{}))
	require.Len(t, high.list(bounds{}), 2)
	found, err := low.tryRead(&wire.GetRequest{ComparisonType: wire.KeyComparisonType_HIGHER})
	require.NoError(t, err)
	require.Equal(t, wire.Status_KEY_NOT_FOUND, found[0].Status, "neither the session's row nor the next shard")
}

func TestHashRangesAreCutEvenlyAndLeadToTheirShards(t *testing.T) {
	for _, count := range []uint64{1, 2, 8, 1024} {
		n := assignment{table: math.MaxInt32, generation: 1<<generation.Bits - 1, partitions: int32(count)}
		for p := range count {
			n.servers = append(n.servers, servers{fmt.Sprint(p)})
		}
		all, size := n.message("t").Namespaces["t"].Assignments, math.MaxUint32/count+1
		require.Len(t, all, int(count))
		for i, a := range all {
			hashes, shard := a.GetInt32HashRange(), shardID(a.Shard)
			require.EqualValues(t, uint64(i)*size, hashes.MinHashInclusive)
			require.EqualValues(t, uint64(i+1)*size-1, hashes.MaxHashInclusive)
			require.EqualValues(t, hashes.MinHashInclusive>>16, shard.slot())
			require.Equal(t, fmt.Sprint(shard.partition()), a.Leader)
			require.True(t, shard.valid() && shard < 1<<53, "JavaScript must hold it")
		}
	}
}

func TestAnswersReturnToTheirPlacesInTheRequest(t *testing.T) {
	_, c := alone(t)
	got := c.write(&wire.WriteRequest{
		Puts:         []*wire.PutRequest{{Key: "a", OpIndex: 4, Value: []byte("last")}, {Key: "a", OpIndex: 1}},
		Deletes:      []*wire.DeleteRequest{{Key: "a", OpIndex: 2}, {Key: "a", OpIndex: 0}},
		DeleteRanges: []*wire.DeleteRangeRequest{{EndExclusive: "z", OpIndex: 3}},
	})
	require.Equal(t, []int64{1, 0}, []int64{got.Puts[0].Version.VersionId, got.Puts[1].Version.VersionId})
	require.Equal(t, wire.Status_OK, got.Deletes[0].Status)
	require.Equal(t, wire.Status_KEY_NOT_FOUND, got.Deletes[1].Status)
	require.Equal(t, []string{"last"}, c.values(gets("a")...))
}
