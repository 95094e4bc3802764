package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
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
