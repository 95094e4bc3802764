package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/mistake"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// QueryVerbs returns the commands that find records by the fields of their values.
func QueryVerbs() []cli.Verb {
	return append([]cli.Verb{{
		Use:     "query [table]",
		Short:   "find records by the fields of their JSON values, and sort, group or aggregate them",
		Details: cli.FilterHelp,
		Example: "query orders --index by_status --where 'status = \"open\" and total > 100' --reverse --limit 20\n" +
			"query orders --hash_key customer:17 --where 'status = ?' --arg paid --fields total,placed_at\n" +
			"query orders --scan --where 'total > 100' --group_by status --aggregate 'count(*), sum(total)'",
		Max: 1, Flags: queryFlags, Run: onRequest(readRequest, showRequest),
		Related: []string{"select", "explain query", "index create", "scan", "update"},
	}, deleteVerb()}, selectVerbs()...)
}

func queryFlags(f *pflag.FlagSet) {
	cli.WhereFlags(f)
	f.String("index", "", "read only the records of this index, in its order; default: the best index for the filter")
	f.Bool("scan", false, "scan the whole table if no index is suitable")
	f.String("hash_key", "", "only this hash key; needs no index, and reads only one shard")
	f.String("prefix", "", "only sort keys that start with this prefix")
	walk.BoundFlags(f)
	f.Bool("reverse", false, "return results in descending order")
	f.Bool("first_per_hash_key", false, "only the first match of each hash key; with --reverse, the last")
	f.StringArray("fields", nil, "show only these paths of each value, separated by commas")
	f.StringArray("order_by", nil, "terms to order by, as in 'opened desc, id'")
	f.StringArray("group_by", nil, "group by these terms, and show one row per group")
	f.StringArray("aggregate", nil, "terms with count, sum, min, max or avg, as in 'count(*), sum(qty * price)'")
	f.String("having", "", "only groups that match this filter, such as 'count(*) > 5'")
	f.Int("limit", 0, "stop after this many records; 0 = no limit")
	f.BoolP("no_value", "i", false, "show keys only")
	f.String("cursor", "", "resume from a cursor printed by the same query; file:PATH reads it from a file")
	f.BoolP("detailed", "d", false, "show the partition and expiry of each record")
	f.Bool("count", false, "only count the records, up to --limit")
}

// request is a parsed query, from either the query command or an SQL select.
type request struct {
	client.Query
	table   string
	columns []column // empty if whole records are shown
}

func (r *request) grouped() bool { return len(r.GroupBy)+len(r.Aggregates) > 0 }

// withoutHaving returns the query for the checks of its filter, which look at records.
func (r *request) withoutHaving() client.Query {
	q := r.Query
	q.Having, q.HavingArgs = "", nil
	return q
}

type answerFunc func(context.Context, *cli.Run, *client.Table, *request) error

// onRequest returns a run function that parses a query with the first callback and executes it with the second.
func onRequest(read func(*cli.Run) (*request, error), answer answerFunc) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		r, err := read(c)
		if err != nil {
			return err
		}
		defer c.Session.UseTable(r.table)()
		t, err := c.Session.CurrentTable(ctx)
		if err != nil {
			return err
		}
		err = answer(ctx, c, t, r)
		if e, ok := errors.AsType[*client.Error](err); ok && errors.Is(e, client.ErrTooLarge) {
			return r.tooLarge(c, cmp.Or(e.Cause, err))
		}
		return c.BlameModel(ctx, cli.ModelRecords, err)
	}
}

// tooLarge returns the error for a query whose result is too large. It replaces the default advice for
// client.ErrTooLarge, which is about writing large values.
func (r *request) tooLarge(c *cli.Run, cause error) error {
	try := "narrow the filter; to sort the results, add a limit or create an index"
	if r.grouped() {
		try = "add a limit or having, or query one range of the grouped field at a time"
	}
	return &cli.Refusal{
		Code: "TOO_LARGE", What: c.Verb + ": the result is too large", Cause: cause.Error(), Try: try, Exit: cli.ExitFailed,
	}
}

func showRequest(ctx context.Context, c *cli.Run, t *client.Table, r *request) error {
	if len(r.OrderBy) == 0 {
		if err := c.GuardSortedPart(); err != nil {
			return err
		}
	}
	noteNamedIndex(c)
	c.CheckRead(ctx, r.withoutHaving())
	switch {
	case r.grouped():
		return showGroups(ctx, c, t, r)
	case c.FlagOn("count"):
		return countQuery(ctx, c, t, r.Query)
	}
	return showQuery(ctx, c, t, r)
}

// noteNamedIndex reminds the user that --index can exclude records that match the filter.
func noteNamedIndex(c *cli.Run) {
	if index := c.FlagText("index"); index != "" && c.Position == "" && !c.Session.Printer.Quiet {
		c.Note("the index " + index + " returns only its own records, which have its first field and its prefix")
	}
}

func readRequest(c *cli.Run) (*request, error) {
	q, err := readQuery(c)
	r := &request{Query: q, table: c.Optional(0, c.Session.Table)}
	if c.FlagOn("count") && r.grouped() && !slices.Contains(r.Aggregates, "count(*)") {
		r.Aggregates = append(r.Aggregates, "count(*)")
	}
	if len(r.Fields) > 0 && (r.grouped() || r.NoValue || c.FlagOn("count")) {
		c.PrintWarnings(warn.FlagIgnored.New("--fields has no effect, since no values are shown"))
	}
	for _, source := range slices.Concat(r.GroupBy, r.Aggregates) {
		r.columns = append(r.columns, column{name: source, source: source, typed: source})
	}
	return r, err
}

func readQuery(c *cli.Run) (client.Query, error) {
	where, havingArgs, whereErr := readFilters(c)
	fields, fieldsErr := readFields(c)
	hashKey, hashErr := c.FlagBytes("hash_key")
	prefix, prefixErr := c.FlagBytes("prefix")
	bounds, boundsErr := walk.ReadBounds(c)
	cursor, cursorErr := positionOf(c)
	if err := cmp.Or(c.RefuseEmpty("index", "hash_key"), whereErr, fieldsErr, hashErr, prefixErr, boundsErr, cursorErr); err != nil {
		return client.Query{}, err
	}
	where, err := walk.TakeTimes(bounds, where)
	if err != nil {
		return client.Query{}, err
	}
	if bounds.StopInclusive && len(bounds.Stop) > 0 {
		bounds.Stop = append(bounds.Stop, 0)
	}
	return client.Query{
		HashKey: hashKey, SortKeyPrefix: prefix, SortKeyFrom: bounds.Start, SortKeyBelow: bounds.Stop, Where: where.String(),
		Index: c.FlagText("index"), Scan: c.FlagOn("scan"), Reverse: c.FlagOn("reverse"),
		OrderBy: listOf(c, "order_by"), GroupBy: listOf(c, "group_by"), Aggregates: listOf(c, "aggregate"),
		Fields: fields, NoValue: c.FlagOn("no_value"), Limit: c.FlagInt("limit"), Cursor: cursor,
		FirstPerHashKey: c.FlagOn("first_per_hash_key"), Having: c.FlagText("having"), HavingArgs: havingArgs,
	}, nil
}

// readFilters parses --where, and returns the parameters that follow its own, for --having.
func readFilters(c *cli.Run) (where *expr.Filter, havingArgs []any, _ error) {
	p, err := c.Parameters()
	if err == nil && c.Flags.Changed("where") {
		where, err = p.Filter("--where", c.FlagText("where"))
	}
	if err == nil && c.Flags.Changed("having") {
		havingArgs, err = p.Take("--having", c.FlagText("having"))
	}
	if err != nil {
		return nil, nil, err
	}
	return where, havingArgs, p.Done()
}

// listOf returns the items of a repeatable flag whose values are comma-separated lists. An empty value yields
// an empty item, which every parser rejects.
func listOf(c *cli.Run, flag string) (items []string) {
	for _, list := range c.FlagList(flag) {
		items = append(items, expr.SplitList(list)...)
	}
	return items
}

func readFields(c *cli.Run) ([]string, error) {
	paths := listOf(c, "fields")
	for _, path := range paths {
		if _, err := expr.ParseFields(path); err != nil {
			return nil, &cli.UsageError{Text: "--fields " + cli.Quoted(path) + ": " + err.Error()}
		}
	}
	return paths, nil
}

// countQuery prints the number of records that match q. Counting may take many requests, so the client's
// timeout applies to each request rather than to the command.
func countQuery(ctx context.Context, c *cli.Run, t *client.Table, q client.Query) error {
	n, err := t.QueryCount(ctx, q)
	if err != nil {
		return err
	}
	if n == 0 {
		c.ExplainNoMatch(ctx, q)
	}
	p := c.Properties()
	p.Add("count", n)
	return p.Done()
}

// showQuery prints pages of results until the results end, --limit is reached or the screen is full. Cursors
// exist only at page boundaries, so it never requests more records than it will show.
func showQuery(ctx context.Context, c *cli.Run, t *client.Table, r *request) error {
	out, err := r.openRows(ctx, c)
	if err != nil {
		return err
	}
	pages := newQueryPages(ctx, c, t, r.Query)
	defer pages.close()
	absent := r.returnedFields()
	cursor := r.Cursor // of the page at hand
	for shown, examined := 0, int64(0); ; {
		page, err := pages.next(c.Shown(shown))
		if err == nil {
			err = out.addPage(page.Records)
		}
		if err != nil && cursor != "" {
			return &cli.StoppedScan{Err: err, Cursor: client.Cursor(cursor), Verb: c.Verb, NoFiles: c.Session.Allow != nil}
		} else if err != nil {
			return err
		}
		shown, examined = shown+len(page.Records), examined+page.Examined
		cursor = page.Cursor
		absent = absent.After(page.Records)
		if cursor == "" || (r.Limit > 0 && c.Shown(shown) == r.Limit) || c.PageFull(shown) {
			if shown > 0 {
				warnOfAbsent(c, cli.Mapped(absent, expr.Field.String))
			} else {
				c.ExplainNoMatch(ctx, r.Query)
			}
			return endQuery(c, &page, shown, examined)
		}
	}
}

// endQuery prints the summary of a query: which index was used, and the cursor for the next page if there is
// one.
func endQuery(c *cli.Run, last *client.QueryPage, shown int, examined int64) error {
	s := foundBy(plural.Count(c.Shown(shown), "record"), last.Index, examined)
	s.Fields = slices.Insert(s.Fields, 0, render.Field{Name: "completed", Value: last.Cursor == ""})
	if last.Cursor != "" {
		s.Fields = append(s.Fields, render.Field{Name: "cursor", Value: last.Cursor})
		offerPosition(c, last.Cursor, last.Cursor)
	}
	return c.Done(s)
}

func foundBy(what, index string, examined int64) render.Summary {
	return render.Summary{
		Text:   fmt.Sprintf("%s %s, %d examined", what, byIndex(index), examined),
		Fields: []render.Field{{Name: "by_index", Value: cli.OrNil(index)}, {Name: "examined", Value: examined}},
	}
}

func byIndex(index string) string {
	if index == "" {
		return "without an index"
	}
	return "by the index " + index
}

// returnedFields returns the fields of the query's columns and order that the servers include in their replies.
func (r *request) returnedFields() (fields mistake.Unseen) {
	for _, path := range r.namedPaths() {
		parsed, err := expr.ParsePaths(path)
		if err == nil && !r.NoValue && (len(r.Fields) == 0 || slices.Contains(r.Fields, path)) {
			fields = append(fields, expr.FieldsOf(parsed)...)
		}
	}
	return fields
}

func (r *request) namedPaths() []string {
	paths := slices.Concat(r.sources(), r.orderSources())
	slices.Sort(paths)
	return slices.Compact(paths)
}

func warnOfAbsent(c *cli.Run, sources []string) { c.PrintWarnings(mistake.NoValues(sources)...) }
