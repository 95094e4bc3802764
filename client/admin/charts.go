package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops"
)

// Heat returns heat maps of the requests in the last given number of minutes, sorted by table. If table is
// empty, it returns a single-row map for each table that received requests. Otherwise it returns that table's
// map, with one row for each range of slots.
//
// Each node counts only the requests that it served, so Heat sums the maps of all nodes. Requests served by a
// node that does not respond are missing from the result. Heat fails only if no node responds.
func (a *Admin) Heat(ctx context.Context, minutes int, table string) ([]*ops.Heat, error) {
	nodes, err := a.chartedNodes(ctx, minutes)
	if err != nil {
		return nil, err
	}
	args, ranges := []string{strconv.Itoa(minutes)}, 1
	if table != "" {
		args, ranges = append(args, table), ops.HeatRanges
	}
	answers, err := gatherAvailable[[]ops.Heat](ctx, a, withoutNames(nodes), "replica.heat", args...)
	if err == nil {
		err = a.checkCharted(ctx, table)
	}
	sums, now := map[string]*ops.Heat{}, time.Now().Unix()/60
	for _, m := range slices.Concat(answers...) {
		if sums[m.Table] == nil {
			sums[m.Table] = ops.NewHeat(m.Table, now, int64(minutes), ranges)
		}
		sums[m.Table].Merge(&m)
	}
	return slices.SortedFunc(maps.Values(sums), func(x, y *ops.Heat) int { return cmp.Compare(x.Table, y.Table) }), err
}

// History returns chart data for the last given number of minutes, for the whole cluster or only for the
// named table or node. It queries every live node. Nodes also return the copies that they keep of other
// nodes' history, so the history of a dead node is included. History fails only if no node responds.
func (a *Admin) History(ctx context.Context, minutes int, table, node string) (ops.Columns, []ops.Point, error) {
	nodes, err := a.chartedNodes(ctx, minutes)
	if err != nil {
		return ops.Columns{}, nil, err
	}
	columns := ops.ColumnsOf(time.Now().Unix()/60, int64(minutes))
	asked := withoutNames(nodes)
	answers, err := gatherAvailable[ops.History](ctx, a, asked, ops.HistoryCommand, strconv.Itoa(minutes), table)
	if err == nil {
		err = a.checkCharted(ctx, table)
	}
	if err != nil {
		return columns, nil, err
	}
	chosen, _ := findNode(nodes, node)
	expected, history := map[string]bool{}, ops.History{}
	for _, n := range nodes {
		if node == "" || chosen.Name == n.Name {
			expected[n.Name] = n.Alive
		}
	}
	for _, held := range answers {
		for origin, samples := range held {
			if node == "" || chosen.Name == origin {
				history.Put(origin, samples...)
			}
		}
	}
	if node != "" && len(expected) == 0 && len(history) == 0 {
		return columns, nil, &Failure{Kind: client.ErrNotFound, What: "no node has the address " + node,
			Advice: "run node list to see the addresses"}
	}
	return columns, history.Points(columns, expected), nil
}

// chartedNodes lists the nodes, after checking that minutes is within the period for which they keep history.
func (a *Admin) chartedNodes(ctx context.Context, minutes int) ([]NamedNode, error) {
	if minutes < 1 || minutes > ops.HistoryMinutes {
		return nil, misuse(fmt.Sprintf("a chart must cover 1 to %d minutes (got %d)", ops.HistoryMinutes, minutes), "")
	}
	return a.NamedNodes(ctx)
}

// checkCharted returns an error if no table has the given name. The check is needed because nodes report an
// unknown table in the same way as an idle one. Dropped tables are accepted, since they still have a history,
// and so is the empty name, which means all tables.
func (a *Admin) checkCharted(ctx context.Context, table string) error {
	if table == "" {
		return nil
	}
	tables, err := a.ListTables(ctx, StatusUnknown)
	if err == nil && !slices.ContainsFunc(tables, func(t Table) bool { return t.Name == table }) {
		return &Error{Op: "get-table", Target: table, Kind: client.ErrTableNotFound}
	}
	return err
}
