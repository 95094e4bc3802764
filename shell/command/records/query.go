package records

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
)

// QueryVerbs find records by the fields of their values.
func QueryVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "query [table]",
		Short:   "find records by the fields of their JSON values, in the order of an index",
		Details: cli.FilterHelp,
		Example: "query orders --index by_status --where 'status = \"open\" and total > 100' --reverse --limit 20\n" +
			"query orders --hash_key customer:17 --where 'status = ?' --arg paid --fields total,placed_at\n" +
			"query orders --scan --where 'total > 100' --count",
		Max: 1, Flags: queryFlags, Run: runQuery, Related: []string{"index create", "index list", "scan", "update"},
	}}
}

func queryFlags(f *pflag.FlagSet) {
	cli.WhereFlags(f)
	f.String("index", "", "index to read, in its order; default: the one that fits the filter best")
	f.Bool("scan", false, "read the whole table if no index fits")
	f.String("hash_key", "", "only this hash key, which needs no index and asks one shard")
	f.String("prefix", "", "sort key begins with it")
	walk.BoundFlags(f)
	f.Bool("reverse", false, "highest first")
	f.StringArray("fields", nil, "show only these paths of each value, separated by commas")
	f.Int("limit", 0, "stop after so many records; 0 = all")
	f.BoolP("no_value", "i", false, "show keys only")
	f.String("cursor", "", "continue from a cursor that the same query has printed; file:PATH reads it from a file")
	f.BoolP("detailed", "d", false, "show partition and expiry of each record")
	f.Bool("count", false, "only count the records, up to --limit")
}

func runQuery(ctx context.Context, c *cli.Run) error {
	defer c.Session.UseTable(c.Optional(0, c.Session.Table))()
	q, err := readQuery(c)
	if err != nil {
		return err
	}
	t, err := c.Session.CurrentTable(ctx)
	switch {
	case err != nil:
	case c.FlagOn("count"):
		err = countQuery(ctx, c, t, q)
	default:
		err = showQuery(ctx, c, t, q)
	}
	return c.BlameModel(ctx, cli.ModelRecords, err)
}

func readQuery(c *cli.Run) (client.Query, error) {
	where, whereErr := c.Where()
	fields, fieldsErr := readFields(c)
	hashKey, hashErr := c.FlagBytes("hash_key")
	prefix, prefixErr := c.FlagBytes("prefix")
	bounds, boundsErr := walk.ReadBounds(c)
	cursor, cursorErr := positionOf(c)
	if err := cmp.Or(c.RefuseEmpty("index", "hash_key"), whereErr, fieldsErr, hashErr, prefixErr, boundsErr, cursorErr); err != nil {
		return client.Query{}, err
	}
	if bounds.StopInclusive && len(bounds.Stop) > 0 {
		bounds.Stop = append(bounds.Stop, 0)
	}
	return client.Query{
		HashKey: hashKey, SortKeyPrefix: prefix, SortKeyFrom: bounds.Start, SortKeyBelow: bounds.Stop, Where: where.String(),
		Index: c.FlagText("index"), Scan: c.FlagOn("scan"), Reverse: c.FlagOn("reverse"),
		Fields: fields, NoValue: c.FlagOn("no_value"), Limit: c.FlagInt("limit"), Cursor: cursor,
	}, nil
}

// readFields splits each --fields at its commas, unless it is one path with a comma in a quoted name.
func readFields(c *cli.Run) (paths []string, _ error) {
	for _, list := range c.Flags.Lookup("fields").Value.(pflag.SliceValue).GetSlice() {
		if _, err := expr.ParsePaths(list); err == nil {
			paths = append(paths, list)
		} else {
			paths = append(paths, strings.Split(list, ",")...)
		}
	}
	for _, path := range paths {
		if _, err := expr.ParsePaths(path); err != nil {
			return nil, &cli.UsageError{Text: "--fields " + cli.Quoted(path) + ": " + err.Error()}
		}
	}
	return paths, nil
}

// countQuery may take many requests, each of which is bounded by the client.
func countQuery(ctx context.Context, c *cli.Run, t *client.Table, q client.Query) error {
	n, err := t.QueryCount(ctx, q)
	if err != nil {
		return err
	}
	p := c.Properties()
	p.Add("count", n)
	return p.Done()
}

// queryPage is the most records that are asked for at a time.
const queryPage = 1000

// showQuery prints pages until the end, --limit or a full screen. A cursor exists only between pages, so none is longer
// than what is to be shown.
func showQuery(ctx context.Context, c *cli.Run, t *client.Table, q client.Query) error {
	show, err := scanRows(ctx, c, q.NoValue)
	if err != nil {
		return err
	}
	limit, size := q.Limit, queryPage
	if pager := c.Session.Printer.Pager; pager != nil {
		size = min(size, pager.Lines()-1)
	}
	q.Patience = c.Session.Timeout / 10 // so that a filter which few records pass yields short pages, and does not time out
	var page client.QueryPage
	for shown, examined := 0, int64(0); ; q.Cursor = page.Cursor {
		if q.Limit = size; limit > 0 {
			q.Limit = min(size, limit-shown)
		}
		err := c.Brief(ctx, func(ctx context.Context) (err error) {
			page, err = t.Query(ctx, q)
			return err
		})
		for i := 0; i < len(page.Records) && err == nil; i++ {
			r := &page.Records[i]
			err = show(client.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expires: r.Expires})
		}
		if err != nil && q.Cursor != "" {
			return &cli.StoppedScan{Err: err, Cursor: client.Cursor(q.Cursor), Verb: c.Verb, NoFiles: c.Session.Allow != nil}
		} else if err != nil {
			return err
		}
		shown, examined = shown+len(page.Records), examined+page.Examined
		if page.Cursor == "" || limit > 0 && shown == limit || c.PageFull(shown) {
			return endQuery(c, &page, shown, examined)
		}
	}
}

// endQuery says how the records were found, and how to go on behind the last page.
func endQuery(c *cli.Run, last *client.QueryPage, shown int, examined int64) error {
	how := "without an index"
	if last.Index != "" {
		how = "by the index " + last.Index
	}
	s := cli.SummaryWith(fmt.Sprintf("%s %s, %d examined", plural.Count(shown, "record"), how, examined), "completed", last.Cursor == "")
	s.Fields = append(s.Fields, render.Field{Name: "by_index", Value: cli.OrNil(last.Index)}, render.Field{Name: "examined", Value: examined})
	if last.Cursor != "" {
		s.Fields = append(s.Fields, render.Field{Name: "cursor", Value: last.Cursor})
		offerPosition(c, last.Cursor, last.Cursor)
	}
	return c.Done(s)
}
