package indexes

import (
	"context"
	"slices"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/optionalreply"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// usage holds the size and read count of a table's indexes, keyed by index name. An entry is absent if the
// servers do not report it, or if the user lacks the right to list the cluster.
type usage struct {
	sizes, reads map[string]any
	buildsWait   bool // index builds are waiting for disk space
}

func usageOf(ctx context.Context, c *cli.Run, a *admin.Admin, table int32) usage {
	u := usage{sizes: map[string]any{}, reads: map[string]any{}}
	nodes, err := a.NodeReports(ctx, admin.Detail{})
	if err != nil {
		return u
	}
	parts := ops.Sizes(nodes)[table].Parts()
	u.buildsWait = parts.BuildsWait
	for name, bytes := range parts.Indexes {
		u.sizes[name] = render.Size(bytes)
	}
	if slices.ContainsFunc(nodes, func(n *ops.Node) bool { return n.Err != nil }) {
		return u // skip the read counts: they need every node, and an unresponsive node would time out again
	}
	ctx, cancel := context.WithTimeout(ctx, optionalreply.Timeout(ctx, c.Session.Timeout, admin.ProbeTimeout))
	defer cancel()
	uses, _ := a.IndexUses(ctx) // empty on error
	for _, use := range uses {
		if use.TableID == table {
			u.reads[use.Index] = use.Reads
		}
	}
	return u
}
