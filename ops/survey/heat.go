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

// Heat returns the heat maps of the last minutes, sorted by table. Without a table it covers all
// that had requests, with one row each. With a table it has a row for each range of slots.
//
// Every node counts the requests that it served itself, so the maps are added up. The requests of a
// node that does not answer are missing, which is an error only if no node answers.
func (c Cluster) Heat(ctx context.Context, minutes int, table string) ([]*ops.Heat, error) {
	nodes, err := c.Admin.ListNodes(ctx)
	if err != nil {
		return nil, err
	}
	type told struct {
		addr string
		maps []ops.Heat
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
		text, err := c.Admin.Command(ctx, n.addr, "replica.heat", args...)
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
			sums[m.Table].Merge(&m)
		}
	}
	slices.SortFunc(all, func(a, b *ops.Heat) int { return strings.Compare(a.Table, b.Table) })
	if slices.ContainsFunc(asked, func(n *told) bool { return n.err == nil }) {
		err = nil
	}
	return all, err
}
