package survey

import (
	"context"

	"github.com/arionkv/arion/ops"
)

// FindLayout adds the zones of the nodes and the leading meta server to a snapshot. What cannot be
// found out stays empty.
func (c Cluster) FindLayout(ctx context.Context, now *ops.Cluster) {
	if list, err := c.MetaCommand(ctx, "node.list"); err == nil {
		now.Zones = ops.ZonesOf(list)
	}
	if info, err := c.Admin.ClusterInfo(ctx); err == nil {
		now.MetaLeader = info.Get("primary_meta_server")
	}
}
