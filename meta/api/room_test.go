package api_test

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func createShards(l *metatest.Fake, name string, shards int) error {
	_, err := l.CreateTable(l.Context(), l.Catalog, api.TableSpec{
		Name: name, Partitions: 64, Replicas: 1, Settings: map[string]string{setting.Shards: strconv.Itoa(shards)},
	})
	return err
}

func TestShardsBeyondTheLimitAreRefused(t *testing.T) {
	l := metatest.New(t, 1)
	l.Tracker.Synced(&arion.SyncRequest{
		Node: &arion.NodeEndpoint{NodeID: 1, Boot: 1}, KnownVersion: 1 << 40, Usage: &arion.NodeUsage{MaxShards: 8},
	})
	require.ErrorContains(t, createShards(l, "wide", 16), "would hold 16 shards, but its limit is 8")
	require.Empty(t, l.Catalog.Tables())
	require.NoError(t, createShards(l, "a", 8))
	l.Refuses("shard.split a.0", "cluster settings shards_per_node")

	l.Must(&catalog.DropTable{Name: "a"})
	require.ErrorContains(t, createShards(l, "b", 8), "dropped tables count as 4")
	l.Says("setting shards_per_node 12")
	require.NoError(t, createShards(l, "b", 8))

	l.Says("setting shards_per_node 1")
	recalled, err := l.RecallTable(l.Context(), 1, "")
	require.NoError(t, err, "it takes no further room")
	require.NoError(t, setTTL(l, recalled))
}

func TestRequestedReplicasCountBeforeTheyExist(t *testing.T) {
	l := metatest.New(t, 2)
	l.Says("setting shards_per_node 6")
	require.NoError(t, createShards(l, "a", 4))
	require.NoError(t, createShards(l, "b", 4))
	require.NoError(t, l.SetReplicaCount(l.Context(), l.Catalog, l.Catalog.TableNamed("a"), 2))
	require.ErrorContains(t, l.SetReplicaCount(l.Context(), l.Catalog, l.Catalog.TableNamed("b"), 2), "would hold 8")
	require.NoError(t, l.SetReplicaCount(l.Context(), l.Catalog, l.Catalog.TableNamed("a"), 1))
}

func TestACommandWithAnUnknownOutcomeCountsForTheNext(t *testing.T) {
	l := metatest.New(t, 1)
	l.Says("setting shards_per_node 1")
	l.Group = metatest.Undecided{Fake: l, Why: context.DeadlineExceeded}
	require.ErrorIs(t, createShards(l, "a", 1), api.ErrOutcomeUnknown)
	require.ErrorIs(t, createShards(l, "a", 1), api.ErrOutcomeUnknown)

	l.BeforeNextProposal(func() { l.Create("a", 1) })
	require.ErrorContains(t, createShards(l, "b", 1), "would hold 2")
}

func TestShortLivedTablesUseTheRoomOfAllNodes(t *testing.T) {
	l := metatest.New(t, 3)
	l.Says("setting shards_per_node 4")
	for range 3 * 4 * 2 {
		require.NoError(t, createShards(l, "test", 1))
		l.Must(&catalog.DropTable{Name: "test"})
	}
	require.ErrorContains(t, createShards(l, "test", 1), "its limit is 4")
}
