package oxia

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// nearestIn is the model of a get among sorted keys.
func nearestIn(sorted []string, k string, c wire.KeyComparisonType) string {
	i, found := slices.BinarySearch(sorted, k)
	switch {
	case c == wire.KeyComparisonType_EQUAL && !found:
		return ""
	case c == wire.KeyComparisonType_LOWER, c == wire.KeyComparisonType_FLOOR && !found:
		i--
	case c == wire.KeyComparisonType_HIGHER && found:
		i++
	}
	if i < 0 || i == len(sorted) {
		return ""
	}
	return sorted[i]
}

// Four shards that are shown as one answer as one sorted list does, by key and by index.
func TestWholeNamespaceAgainstModel(t *testing.T) {
	skip.IfShort(t)
	for order, probes := range map[string][]string{
		"hierarchical": {"a", "b", "b\x00", "b\x01", "ba", "c", "d", "e", "f", "g", "é"},
		"natural":      {"/", "/a", "/a/b", "/a/b/c", "/b", "a", "a.", "a/", "a//", "a0", "é"},
	} {
		t.Run(order, func(t *testing.T) {
			leader, other := pair(t, gatetest.Options{Shards: 4, Envs: map[string]string{setting.KeyOrderName: order}})
			writer := other.dial("root").at(wholePartition)
			var stored []string
			for i := 1; i < len(probes); i += 2 {
				k := probes[i]
				stored = append(stored, k)
				writer.write(only(&wire.PutRequest{
					Key: k, Value: []byte(k), PartitionKey: new(fmt.Sprint(i)), SecondaryIndexes: []*wire.SecondaryIndex{{IndexName: "x", SecondaryKey: k}, {IndexName: "xx", SecondaryKey: "b"}},
				}))
			}
			for _, c := range []client{writer, leader.dial("root").at(wholePartition)} {
				c.requireHolds(stored, probes, nil)
				c.requireHolds(stored, probes, new("x"))
			}
			require.Equal(t, wire.Status_OK, writer.write(deletes(stored[0])).Deletes[0].Status, "found without its partition key")
			writer.write(deletesRange(stored[1], stored[4]))
			require.Equal(t, stored[4:], writer.list(bounds{}))
		})
	}
}

func (c client) requireHolds(stored, probes []string, index *string) {
	for i, k := range probes {
		for how := range wire.KeyComparisonType_HIGHER + 1 {
			got := c.values(&wire.GetRequest{Key: k, ComparisonType: how, IncludeValue: true, SecondaryIndexName: index})
			require.Equal(c.t, nearestIn(stored, k, how), got[0], "%v %q, by index: %v", how, k, index != nil)
		}
		b := bounds{probes[i/3], k, i%4 == 1, index}
		want := slices.DeleteFunc(slices.Clone(stored), func(s string) bool { return s < b.start || s > k || s == k && !b.inclusive })
		require.Equal(c.t, want, append([]string{}, c.list(b)...), b)
	}
}

func TestGetsKeepTheirPlacesAcrossPages(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	model := map[string]string{"a": "small", "b": strings.Repeat("b", pageBytes/2), "c": strings.Repeat("c", pageBytes+1)}
	for k, v := range model {
		leader.dial("root").write(only(&wire.PutRequest{Key: k, Value: []byte(v)}))
	}
	for _, c := range []client{leader.dial("root"), other.dial("root")} {
		for _, keys := range []string{"xx", "aaxa", "xbbxbxxcxaccx", "cx", strings.Repeat("xa", messageRecords/2+1)} {
			got := c.values(gets(strings.Split(keys, "")...)...)
			require.Len(t, got, len(keys))
			for i, k := range keys {
				require.True(t, model[string(k)] == got[i], "get %d of %.20s", i, keys)
			}
		}
		mixed := gets("a", "a", "0", "a")
		mixed[1].IncludeValue, mixed[2].ComparisonType = false, wire.KeyComparisonType_HIGHER
		require.Equal(t, []string{"small", "", "small", "small"}, c.values(mixed...))
		require.Equal(t, []string{"a", "b", "c"}, c.list(bounds{}))
	}
}

func TestRequestsThatNameNoShardOfOurs(t *testing.T) {
	skip.IfShort(t)
	_, c := alone(t)
	require.Equal(t, codes.InvalidArgument, status.Code(errorOf(c.Write(c.ctx, puts("k")))))
	require.Equal(t, codes.InvalidArgument, status.Code(errorOf(c.tryRead(&wire.GetRequest{ComparisonType: 9}))))
	for _, c.shard = range []int64{-1, math.MaxInt64, c.at(1).shard, c.shard + 1<<48, int64(shardOf(7, 0)), int64(shardOf(7, wholePartition))} {
		for call, err := range map[string]error{
			"write":     c.try(puts("k")),
			"read":      errorOf(c.tryRead(gets("k")...)),
			"list":      errorOf(drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard}))),
			"notify":    errorOf(drain(c.GetNotifications(c.ctx, &wire.NotificationsRequest{Shard: c.shard}))),
			"session":   errorOf(c.CreateSession(c.ctx, &wire.CreateSessionRequest{Shard: c.shard, SessionTimeoutMs: 5000})),
			"heartbeat": c.beat(1),
			"close":     c.end(1),
		} {
			require.Equal(t, notLeader, infoOf(err).GetReason(), "%s at %d: %v", call, c.shard, err)
		}
	}
}
