package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/test/linear"
)

// The indexes of a table of records. Each has all records, and each write moves their entries.
var (
	valueIndex = admin.Index{Name: "by_value", Paths: []string{"$value"}}
	cellIndex  = admin.Index{Name: "by_cell", Paths: []string{"$sort_key", "$hash_key", "$value"}}
)

// indexRecords starts the build of an index, which goes on beside the next steps. If the table has all, it drops one.
func (r *run) indexRecords(at place) error {
	return r.within(settleBound, "command succeeds", func() error {
		a := at.site.admin
		switch declared, err := a.Indexes(r.ctx, at.name); {
		case err != nil:
			return err
		case len(declared) == 0:
			return a.StartIndex(r.ctx, at.name, valueIndex)
		case len(declared) == 1:
			return a.StartIndex(r.ctx, at.name, cellIndex)
		}
		return a.DropIndex(r.ctx, at.name, cellIndex.Name)
	})
}

// queriesAgree checks on a table at rest that random queries find the same by each of its indexes, by a scan at the servers,
// and by filtering a plain scan.
func (r *run) queriesAgree(at place) error {
	declared, err := at.site.admin.Indexes(r.ctx, at.name)
	if err != nil || len(declared) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(r.ctx, 10*callTimeout)
	defer cancel()
	rows, err := scanRows(ctx, at.table())
	for i := 0; i < 6 && err == nil; i++ {
		q := client.Query{Where: "exists($value)"}
		if i > 0 && len(rows) > 0 {
			q = drawQuery(r.random, rows)
		}
		scan := q
		scan.Where, scan.Scan = "("+q.Where+") or nothing = 1", true // which no index fits
		err = finds(ctx, at.table(), scan, rows)
		for _, x := range declared {
			q.Index = x.Name
			err = errors.Join(err, finds(ctx, at.table(), q, rows))
		}
	}
	return err
}

func scanRows(ctx context.Context, t *client.Table) (rows []client.Row, _ error) {
	scanners, err := t.UnorderedScanners(ctx, 1, client.ScanOptions{})
	if err != nil {
		return nil, err
	}
	defer scanners[0].Close()
	for row, err := range scanners[0].Rows(ctx) {
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func drawQuery(random *rand.Rand, rows []client.Row) client.Query {
	a, b := pick(random, rows), pick(random, rows)
	compared := "$value " + pick(random, []string{"=", "<", "<=", ">", ">=", "!="}) + " ?"
	q := pick(random, []client.Query{
		{Where: compared, Args: []any{string(a.Value)}},
		{Where: compared, Args: []any{random.IntN(2e9)}},
		{Where: compared + " and $sort_key = ?", Args: []any{string(a.Value), string(b.SortKey)}},
		{Where: compared + " or $value = ?", Args: []any{string(a.Value), string(b.Value)}},
	})
	q.Reverse, q.Limit = random.IntN(2) == 0, 3+random.IntN(20)
	return q
}

// finds checks that the pages of a query have exactly the rows that pass its filter.
func finds(ctx context.Context, t *client.Table, q client.Query, rows []client.Row) error {
	filter, err := expr.ParseFilter(q.Where, q.Args...)
	if err != nil {
		return err
	}
	surplus := map[string]int{}
	for _, r := range rows {
		if filter.Match(expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value}) {
			surplus[fmt.Sprintf("%q %q %q", r.HashKey, r.SortKey, r.Value)]--
		}
	}
	for more := true; more; more = q.Cursor != "" {
		page, err := t.Query(ctx, q)
		if err != nil {
			return err
		}
		for _, r := range page.Records {
			surplus[fmt.Sprintf("%q %q %q", r.HashKey, r.SortKey, r.Value)]++
		}
		q.Cursor = page.Cursor
	}
	if maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 }); len(surplus) > 0 {
		return fmt.Errorf("%v by the index %q finds too many or too few: %v", filter, q.Index, surplus)
	}
	return nil
}

// queryingDoor reads single cells through an index while there is one, so that queries are checked for linearizability
// under all faults.
type queryingDoor struct {
	door
	table *client.Table
}

func (d queryingDoor) call(ctx context.Context, in linear.Input) (linear.Output, error) {
	if in.Kind != linear.Get {
		return d.door.call(ctx, in)
	}
	page, err := d.table.Query(ctx, client.Query{Index: cellIndex.Name, Where: "$hash_key = ? and $sort_key = ?", Args: []any{in.Hash, cellName(in.Cell)}})
	switch {
	case errors.Is(err, client.ErrNoIndex), errors.Is(err, client.ErrIndexNotReady):
		return d.door.call(ctx, in)
	case len(page.Records) > 1:
		return linear.Output{Value: "found twice"}, nil
	case len(page.Records) == 0:
		return linear.Output{}, err
	}
	return linear.Output{Value: string(page.Records[0].Value)}, nil
}
