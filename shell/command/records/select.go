package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

const selectHelp = selectForm + `
  TERMS is *, or a list of terms, each with an optional "as NAME". A term consists of paths, values, ?, operators,
  case, and functions such as round, coalesce, lower, size, now and time; docs/reference/expressions.md lists them all.
  The aggregates are count(*), count(distinct TERM), and count, sum, min, max or avg of a term.
  group by, having and order by accept a column's name; select distinct groups by all columns.
  Like query with --scan, it uses an index if possible, and otherwise scans the whole table.
  Joins, subqueries, unions and offset are not supported. See help query for filters.
  Double quotes enclose a field name, such as "unit price", but on the right of an operator they enclose a string.
  At Arion's prompt, type the statement as it is. In bash, put the text after the word select in single quotes.`

func selectVerbs() []cli.Verb {
	return []cli.Verb{{
		Use: "select <statement>...", Short: "query one table with SQL syntax", Details: selectHelp,
		Example: `select $sort_key, total from orders where status = "open" order by total desc limit 20` + "\n" +
			"select status, count(*), sum(total) from orders group by status -o csv\n" +
			"select customer, sum(qty * price) as spent from orders group by customer having count(*) > 2 " +
			"order by spent desc limit 3",
		Min: 1, Max: cli.Unlimited, Flags: selectFlags, Run: onRequest(readSelect, showRequest),
		Related: []string{"query", "explain select"},
	}, {
		Use:   "explain select <statement>...",
		Short: "show which index a select would use and why, and how many shards it would read",
		Example: `explain select * from orders where status = "open" order by total` + "\n" +
			"explain select count(*) from orders -o json",
		Min: 1, Max: cli.Unlimited, Flags: selectFlags, Run: onRequest(readSelect, explainRequest),
		Related: []string{"select", "index create"},
	}, {
		Use: "explain query [table]", Short: "show which index a query would use and why, and how many shards it would read",
		Example: `explain query orders --where 'status = "open"'` + "\nexplain query orders --hash_key customer:17",
		Max:     1, Flags: queryFlags, Run: onRequest(readRequest, explainRequest),
		Related: []string{"query", "index create"},
	}}
}

func selectFlags(f *pflag.FlagSet) {
	cli.ParameterFlags(f)
	f.String("index", "", "index to use; default: the best index for the statement")
	f.Int("limit", 0, "stop after this many rows; 0 = no limit")
	f.String("cursor", "", "resume from a cursor printed by the same statement")
}

func readSelect(c *cli.Run) (*request, error) {
	cursor, err := positionOf(c)
	if err := cmp.Or(err, c.RefuseEmpty("index")); err != nil {
		return nil, err
	}
	text, err := c.Statement()
	if err != nil {
		return nil, err
	}
	r := &request{table: c.TableInUse()}
	r.Query = client.Query{Scan: true, Index: c.FlagText("index"), Cursor: cursor}
	r.Now = query.NowOf(r.Query)
	if err := r.readStatement(c, text); err != nil {
		return nil, explainUnsupportedSQL(unsupportedInSelect, text, err)
	}
	r.Limit = c.FlagInt("limit")
	// Let the servers project the fields only if all paths are plain object members. Projection compacts the
	// selected elements of an array, which would change their indexes.
	paths := r.namedPaths()
	plain := len(paths) <= expr.MaxTerms && !strings.ContainsAny(strings.Join(paths, ""), "[(")
	if plain && !r.grouped() && len(r.columns) > 0 {
		r.Fields = paths
	}
	return r, nil
}

// column is a column of a query result. source is its term in the syntax of queries, and typed is the term as the user
// wrote it.
type column struct{ name, source, typed string }

func (r *request) columnTerms() []string {
	return cli.Mapped(r.columns, func(col column) string { return col.source })
}

func (r *request) orderTerms() []string {
	return cli.Mapped(r.OrderBy, func(item string) string { return direction.ReplaceAllString(item, "") })
}

// sources returns the paths that the columns read, and orderSources those that the order reads.
func (r *request) sources() []string      { return pathsOf(r.columnTerms()...) }
func (r *request) orderSources() []string { return pathsOf(r.orderTerms()...) }

func pathsOf(terms ...string) (paths []string) {
	for _, term := range terms {
		outline, _ := expr.OutlineOf(term) // the query reports an invalid term
		paths = append(paths, outline.Paths...)
	}
	return paths
}

// parseColumns returns terms without aggregates as a list, from which the shell computes cells.
func (r *request) parseColumns(terms ...string) (*expr.Paths, error) {
	var fields []string
	for i, term := range terms {
		fields = append(fields, fmt.Sprintf("%s as column%d", term, i+1))
	}
	list, err := expr.ParseFields(fields...)
	if err != nil {
		return nil, cli.Usagef(err.Error())
	}
	return list.At(r.Now), nil
}

func (r *request) openColumns(c *cli.Run) render.Result {
	var columns []render.Column
	for _, col := range r.columns {
		columns = append(columns, render.Column{Name: col.name})
	}
	return c.Open(columns, nil)
}

// openRows starts the result of a query for records.
func (r *request) openRows(ctx context.Context, c *cli.Run) (*recordResult, error) {
	if len(r.columns) == 0 {
		return scanRows(ctx, c, r.NoValue)
	}
	paths, err := r.parseColumns(r.columnTerms()...)
	if err != nil {
		return nil, err
	}
	return &recordResult{r.openColumns(c), func() cellsFunc { return r.cellsOf(paths) }}, nil
}

// cellsOf returns a function that extracts the columns, whose terms are given.
func (r *request) cellsOf(paths *expr.Paths) cellsFunc {
	var document expr.Document
	expr.CompilePaths(&document, paths)
	return func(dst []any, row client.Row) []any {
		expire := expr.ExpireOf(row.Expires)
		document.Reset(expr.Row{HashKey: row.HashKey, SortKey: row.SortKey, Value: row.Value, Expire: expire})
		dst = slices.Grow(dst, len(r.columns))
		for i, col := range r.columns {
			switch col.source { // keep the raw bytes of these, which may not be text
			case "$hash_key":
				dst = append(dst, render.Bytes(row.HashKey))
			case "$sort_key":
				dst = append(dst, render.Bytes(row.SortKey))
			case "$value":
				dst = append(dst, render.Bytes(row.Value))
			default:
				dst = append(dst, render.JSONCell(document.Extract(paths, i)))
			}
		}
		return dst
	}
}

// constantCells returns the JSON of each column of a query for groups that is neither a key nor one of its values.
func (r *request) constantCells(sources []string) (map[string][]byte, error) {
	cells := map[string][]byte{}
	for _, term := range r.columnTerms() {
		if slices.Contains(sources, term) {
			continue
		}
		list, err := r.parseColumns(term)
		if err != nil {
			return nil, err
		}
		cells[term] = new(expr.Document).Extract(list, 0)
	}
	return cells, nil
}

// typedFormOf returns a term as the user wrote it, if it is a column.
func (r *request) typedFormOf(term string) string {
	if i := slices.Index(r.columnTerms(), term); i >= 0 {
		return r.columns[i].typed
	}
	return term
}

// showGroups prints one row per group, and warns about values that an aggregate had to skip.
func showGroups(ctx context.Context, c *cli.Run, t *client.Table, r *request) error {
	sources := slices.Concat(r.GroupBy, r.Aggregates)
	constants, err := r.constantCells(sources)
	if err != nil {
		return err
	}
	result, err := t.Aggregate(ctx, r.Query)
	if err != nil {
		return err
	}
	r.openColumns(c)
	names := cli.Mapped(sources, r.typedFormOf)
	aggregates := names[len(r.GroupBy):]
	skipped, matched := map[string]int64{}, r.Having != "" && len(result.Rows) == 0
	absent := slices.Clone(names)
	for _, group := range result.Rows {
		values := slices.Concat(group.Keys, group.Values)
		for _, value := range values {
			matched = matched || !slices.Contains([]string{"", "0", "null"}, string(value))
		}
		var cells []any
		for _, col := range r.columns {
			cell := constants[col.source]
			if i := slices.Index(sources, col.source); i >= 0 {
				cell = values[i]
			}
			cells = append(cells, render.JSONCell(cell))
		}
		c.Row(cells...)
		for i, n := range group.Skipped {
			skipped[aggregates[i]] += n
		}
		absent = slices.DeleteFunc(absent, func(name string) bool {
			value := values[slices.Index(names, name)]
			return len(value) > 0 && string(value) != "null" || skipped[name] > 0
		})
	}
	if len(result.Rows) > 0 && result.Examined > 0 {
		warnOfAbsent(c, absent)
	}
	if !matched {
		c.ExplainNoMatch(ctx, r.withoutHaving())
	}
	r.noteUnfilteredElements(c)
	var warnings []warn.Warning
	for _, aggregate := range aggregates {
		if n := skipped[aggregate]; n > 0 {
			warnings = append(warnings,
				warn.ValuesSkipped.Newf("%s skipped %s that it could not use, such as strings in a sum or divisions "+
					"by zero; use import --types to store cells as numbers", aggregate, plural.Count(n, "value")))
		}
	}
	s := foundBy(plural.Count(c.Shown(len(result.Rows)), "group"), result.Index, result.Examined)
	s.Fields = append(s.Fields, render.Field{Name: "skipped", Value: skipped})
	return c.DoneWithWarnings(s, warnings)
}

// noteUnfilteredElements prints a note if the filter tests elements of the same array that an aggregate reads.
// The user probably expects the filter to select elements, but it selects whole records.
func (r *request) noteUnfilteredElements(c *cli.Run) {
	where, _ := expr.ParseFilter(r.Where) // only an empty filter fails here, and a nil filter has no terms
	for _, aggregate := range r.Aggregates {
		argument, err := expr.ParsePaths(slices.DeleteFunc(pathsOf(aggregate), func(path string) bool {
			return !strings.Contains(path, "[*]") || slices.Contains(r.GroupBy, path)
		})...)
		if err != nil || argument == nil {
			continue
		}
		for _, test := range where.Tests() {
			path := test.Fields[0].String()
			tested, _ := expr.ParsePaths(path) // already validated as part of the filter
			if expr.SharedDepth(argument, 0, tested, 0) > 0 && !slices.Contains(r.GroupBy, path) {
				c.Note(fmt.Sprintf(
					"the filter selects whole records, so %s also includes array elements "+
						"that do not match it; group by %s to separate them", r.typedFormOf(aggregate), path))
				break
			}
		}
	}
}

func explainRequest(ctx context.Context, c *cli.Run, t *client.Table, r *request) error {
	return c.Brief(ctx, func(ctx context.Context) error {
		plan, err := t.Explain(ctx, r.Query)
		if err != nil {
			return err
		}
		p := c.Properties()
		p.Add("by_index", cli.OrNil(plan.Index))
		p.Add("reason", plan.Reason)
		p.Add("order", plan.Order)
		p.Add("shards", plan.Shards)
		return p.Done()
	})
}
