package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/seed"
)

func TestFirstShardsGoByProcessors(t *testing.T) {
	for _, tc := range []struct {
		processors, partitions int32
		want                   int
	}{{0, 256, 1}, {3, 256, 1}, {4, 256, 2}, {24, 256, 8}, {24, 4, 4}, {1000, 256, 64}} {
		l := newLeader(t, 1)
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 2, RPCAddress: "10.0.0.1:9002"}}) // on the same machine
		for id := int64(1); id <= 2; id++ {
			l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id}, Disk: &arion.DiskStat{Processors: tc.processors}})
		}
		require.Equal(t, tc.want, api.ShardsFor(l.Service, l.Catalog, &catalog.CreateTable{PartitionCount: tc.partitions}), tc)
	}
}

func TestTableIDsOfContainersSuitPegasusClients(t *testing.T) {
	random, seen := seed.Rand(t), map[int32]bool{}
	for range 20_000 {
		skipped := api.SkippedTableIDsOf(random.Int64() &^ (catalog.MaxShards - 1))
		require.GreaterOrEqual(t, skipped, int32(1000), "a plain onebox begins at 1")
		require.Less(t, skipped, frame.MaxTableID(1<<16)/5)
		seen[skipped] = true
	}
	require.Greater(t, len(seen), 15_000, "two containers must seldom get the same ids")
}
