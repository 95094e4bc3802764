package survey

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/ops"
)

// History returns the charts of the last minutes: of the whole cluster, or only of the table or the
// node that is named. Each living node is asked, and adds the copies that it keeps of other nodes, so
// the past of a dead node is included. It fails only if no node answers.
func (c Cluster) History(ctx context.Context, minutes int, table, node string) (ops.Columns, []ops.Point, error) {
	columns := ops.ColumnsOf(time.Now().Unix()/60, int64(minutes))
	nodes, err := c.Admin.ListNodes(ctx)
	if err != nil {
		return columns, nil, err
	}
	var living []string
	expected := map[string]bool{}
	for _, n := range nodes {
		if n.Alive {
			living = append(living, n.Addr)
		}
		if node == "" || node == n.Addr {
			expected[n.Addr] = n.Alive
		}
	}
	var (
		mu       sync.Mutex
		failures []error
		history  = ops.History{}
	)
	AtOnce(ctx, living, func(ctx context.Context, addr string) {
		var held ops.History
		text, err := c.Admin.Command(ctx, addr, ops.HistoryCommand, strconv.Itoa(minutes), table)
		if err == nil {
			err = json.Unmarshal([]byte(text), &held)
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failures = append(failures, err)
			return
		}
		for origin, samples := range held {
			history.Put(origin, samples...)
		}
	})
	if len(failures) > 0 && len(failures) == len(living) {
		return columns, nil, errors.Join(failures...)
	}
	maps.DeleteFunc(history, func(origin string, _ []ops.Sample) bool { return node != "" && origin != node })
	return columns, history.Points(columns, expected), nil
}
