package command

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

func runSlowLog(ctx context.Context, c *verbRun) error {
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		chosen, err := c.chosen(ctx, a)
		if err != nil {
			return err
		}
		var all []ops.SlowRequest
		err = c.askReplicas(ctx, a, "replica.slow-log", func(node string, text []byte) error {
			var list []ops.SlowRequest
			err := json.Unmarshal(text, &list)
			for _, r := range list {
				if r.Node = node; chosen(r.Shard) {
					all = append(all, r)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		slices.SortStableFunc(all, func(x, y ops.SlowRequest) int { return cmp.Compare(y.UnixMS, x.UnixMS) })
		r := c.open(render.Columns("time", "shard", "partition", "request", "hash_key", "took_ms", "stages_ms", "client", "node"), nil)
		for _, s := range all {
			if err := r.Row(time.UnixMilli(s.UnixMS), s.Shard, s.Partition, s.Request, c.shownKey(s.HashKey), s.TookMS, s.Stages, s.Client, s.Node); err != nil {
				return err
			}
		}
		return c.done(render.Summary{})
	})
}
