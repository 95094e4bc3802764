package survey

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/ops"
)

// Heat gives the heat maps of the last minutes: of all tables that were asked anything,
// with one range each, or of one table with all ranges. Nodes that do not answer are
// missing in them.
func (c Cluster) Heat(ctx context.Context, minutes int, table string) ([]*ops.Heat, error) {
	nodes, err := c.Admin.ListNodes(ctx)
	if err != nil {
		return nil, err
	}
	type told struct {
		addr string
		maps []*ops.Heat
		err  error
	}
	var asked []*told
	for _, n := range nodes {
		if n.Alive {
			asked = append(asked, &told{addr: n.Addr})
		}
	}
	args, ranges := []string{strconv.Itoa(minutes)}, 1
	if table != "" {
		args, ranges = append(args, table), ops.HeatRanges
	}
	AtOnce(ctx, asked, func(ctx context.Context, n *told) {
		text, err := Understood(c.Admin.RemoteCommand(ctx, n.addr, "replica.heat", args...))
		if n.err = err; err == nil {
			n.err = json.Unmarshal([]byte(text), &n.maps)
		}
	})
	sums := map[string]*ops.Heat{}
	var all []*ops.Heat
	now := time.Now().Unix() / 60
	for _, n := range asked {
		err = errors.Join(err, n.err)
		for _, m := range n.maps {
			if sums[m.Table] == nil {
				sums[m.Table] = ops.NewHeat(m.Table, now, int64(minutes), ranges)
				all = append(all, sums[m.Table])
			}
			sums[m.Table].Merge(m)
		}
	}
	slices.SortFunc(all, func(a, b *ops.Heat) int { return strings.Compare(a.Table, b.Table) })
	if len(all) > 0 {
		err = nil
	}
	return all, err
}
