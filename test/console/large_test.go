package console_test

import (
	"fmt"
	"maps"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// With 100 nodes, 1,000 tables and a finding for each, the page stays small and the dead node comes first.
func TestLargeCluster(t *testing.T) {
	s := newStage(t)
	s.table("users")
	view := s.view()
	view["findings"] = []any{map[string]any{"severity": "warning", "what": "shards are missing replicas", "next": []any{}}}
	multiply := func(list, field, format string, n int) (rows []map[string]any) {
		for i := range n {
			rows = append(rows, maps.Clone(first(view, list)))
			rows[i][field] = fmt.Sprintf(format, i)
		}
		view[list] = rows
		return rows
	}
	multiply("nodes", "address", "10.0.0.%d:34801", 100)[77]["state"] = "dead"
	multiply("tables", "name", "table-%d", 1000)
	multiply("findings", "subject", "table table-%d", 1000)

	s.pretend(map[string]any{"cluster": view})

	s.open("")
	s.shows("99 of 100")
	t.Logf("shown after %.0f ms", evaluate[float64](s, "performance.now()"))
	require.Less(t, evaluate[int](s, `document.querySelectorAll('*').length`), 2000)
	require.Contains(t, evaluate[string](s, `document.querySelector('.grid td').innerText`), "10.0.0.77")
	s.keep("large")
	s.do(chromedp.SendKeys(`input[aria-label="Search Tables"]`, "987"))
	s.shows("table-987")
}
