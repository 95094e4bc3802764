package indexes

import (
	"context"
	"slices"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/patience"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// usage has the cells of a table's indexes by their names. They are absent if the servers do not tell them, or the user
// may not list the cluster.
type usage struct {
	sizes, reads map[string]any
	buildsWait   bool // for disk space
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
		return u // the reads are a sum over all nodes, and a silent one would be waited for again
	}
	ctx, cancel := context.WithTimeout(ctx, patience.For(ctx, c.Session.Timeout, admin.ProbeTimeout))
	defer cancel()
	uses, _ := a.IndexUses(ctx) // none after an error
	for _, use := range uses {
		if use.TableID == table {
			u.reads[use.Index] = use.Reads
		}
	}
	return u
}
