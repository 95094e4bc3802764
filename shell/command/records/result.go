package records

import (
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// cellsFunc appends the cells of a record's row to an empty slice.
type cellsFunc func(dst []any, record client.Row) []any

// recordResult is a result that has one row for each record.
type recordResult struct {
	out render.Result
	// newCells is called for each goroutine that formats rows.
	newCells func() cellsFunc
}

func (r *recordResult) add(record client.Row) error { return r.out.Row(r.newCells()(nil, record)...) }

func (r *recordResult) addPage(records []client.Match) error {
	return render.AddRows(r.out, len(records), func() func([]any, int) []any {
		cells := r.newCells()
		return func(dst []any, i int) []any {
			m := &records[i]
			return cells(dst, client.Row{HashKey: m.HashKey, SortKey: m.SortKey, Value: m.Value, Expires: m.Expires})
		}
	})
}
