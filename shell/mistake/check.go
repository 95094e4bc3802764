// Package mistake finds statements that are valid, but do not mean what their author meant.
//
// Tables have no schema, so the servers cannot reject a filter that misspells a field, or compares it with a value of
// another type. Each rule of this package builds a filter from the statement's syntax tree, and asks the servers for a
// record that matches it. That record proves the mistake, and the message names it.
package mistake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// sampleSize is the number of records from which names are suggested, and an empty result is explained.
const sampleSize = 100

// Table is the part of client.Table that a check uses.
type Table interface {
	Name() string
	Query(context.Context, client.Query) (client.QueryPage, error)
}

// Statement is a read, a delete or an update.
type Statement struct {
	Table Table
	// Query selects the records. Its Patience applies to each query of the check.
	Query  client.Query
	Update *expr.Update
	// Quoted lists the double-quoted strings of an SQL statement.
	Quoted []expr.QuotedName
	// Accepts reports whether the user has accepted a mistake. A change is then searched for others of the same kind.
	Accepts func(warn.Warning) bool
}

// Change returns the mistakes in a delete or an update by filter. It may read the whole table.
func (s Statement) Change(ctx context.Context) ([]warn.Warning, error) {
	return s.run(ctx, false, (*check).gaps, (*check).types, (*check).prefixes, (*check).bounds, (*check).quotedNames,
		(*check).spellings, (*check).lostSources, (*check).failures)
}

// Range returns the mistakes in the bounds of a range delete.
func (s Statement) Range(ctx context.Context) ([]warn.Warning, error) {
	return s.run(ctx, false, (*check).bounds)
}

// Read returns the bounds of a read that select the wrong times. It reads one page for each doubtful bound.
func (s Statement) Read(ctx context.Context) []warn.Warning {
	found, _ := s.run(ctx, true, (*check).bounds) // the read itself reports an error
	return found
}

// NoMatch returns the likely reasons why a statement has found no record. It examines one page of the table.
func (s Statement) NoMatch(ctx context.Context) []warn.Warning {
	found, _ := s.run(ctx, true, (*check).noMatch) // an error only costs the explanation
	return found
}

// Record returns the mistakes in an update of one record. isDue is false if the update may not be applied to the record
// as it is now, because of a condition or an earlier step.
func (s Statement) Record(ctx context.Context, r expr.Row, isDue bool) ([]warn.Warning, error) {
	s.Query.HashKey = r.HashKey
	return s.run(ctx, false, func(c *check) {
		c.only = &r
		if c.spellings(); !isDue {
			return
		}
		c.lostSources()
		// A server reports a fault itself, except for those that it ignores until the cluster is finalized.
		if _, fault := c.apply(r, true); fault == expr.NoFault {
			c.failures()
		}
	})
}

// Expiring returns the number of records that an update would delete, because their new expiry has passed by the local
// clock. It reads nothing if the update sets no expiry.
func (s Statement) Expiring(ctx context.Context) (n int, _ error) {
	_, err := s.run(ctx, false, func(c *check) {
		if slices.ContainsFunc(c.actions, func(a expr.Action) bool { return a.Target.IsExpiry() && !a.Removes }) {
			for r := range c.changed(nil) {
				if result, _ := c.apply(r, false); result.Absent {
					n++
				}
			}
		}
	})
	return n, err
}

type check struct {
	Statement
	ctx     context.Context
	now     time.Time
	where   *expr.Filter // with the time of now()
	tests   []expr.Test
	actions []expr.Action
	only    *expr.Row // the record that is selected by its key, if any
	brief   bool      // ends each search after its first page

	sampled []expr.Row      // nil until sample has been called
	used    map[string]bool // the results of inUse
	found   []warn.Warning
	err     error // of the first failed query
}

func (s Statement) run(ctx context.Context, brief bool, rules ...func(*check)) ([]warn.Warning, error) {
	c := &check{Statement: s, ctx: ctx, actions: s.Update.Actions(), brief: brief, used: map[string]bool{}}
	c.now = cmp.Or(s.Query.Now, time.Now())
	if s.Query.Where != "" {
		c.where, c.err = expr.ParseFilter(s.Query.Where, s.Query.Args...)
	}
	c.where = c.where.At(c.now)
	c.tests = c.where.Tests()
	for _, rule := range rules {
		rule(c)
	}
	return c.found, c.err
}

// report records a mistake, unless the field already has one of that kind.
func (c *check) report(w warn.Warning, f expr.Field) warn.Warning {
	if w.Field = acceptedAs(f); !c.hasReported(w.Code, f) {
		c.found = append(c.found, w)
	}
	return w
}

func (c *check) hasReported(code string, f expr.Field) bool {
	return slices.ContainsFunc(c.found, func(w warn.Warning) bool { return w.Code == code && w.Field == acceptedAs(f) })
}

// acceptedAs returns the name of a field in an acceptance. The whole value needs none.
func acceptedAs(f expr.Field) string {
	if f.Equal(expr.Field{}) {
		return ""
	}
	return f.String()
}

// search returns the records of q that match both filters. The servers evaluate both, unless they exceed the limits of
// an expression or an older server's language. They then evaluate only the first.
func (c *check) search(q client.Query, first, second *expr.Filter) iter.Seq[expr.Row] {
	both := expr.All(first, second).At(c.now)
	q.Where, q.Limit, q.Scan, q.Patience = both.String(), max(q.Limit, 1), true, c.Query.Patience
	return func(yield func(expr.Row) bool) {
		for c.err == nil {
			page, err := c.Table.Query(c.ctx, q)
			isRejected := errors.Is(err, client.ErrInvalidArgument) || errors.Is(err, client.ErrNotSupported)
			if isRejected && q.Where != first.String() && q.Cursor == "" {
				q.Where = first.String()
				continue
			}
			c.err = err
			for _, m := range page.Records {
				r := expr.Row{HashKey: m.HashKey, SortKey: m.SortKey, Value: m.Value, Expire: expr.ExpireOf(m.Expires)}
				if both.Match(r) && !yield(r) {
					return
				}
			}
			if page.Cursor == "" || c.brief {
				return
			}
			q.Cursor, q.Limit = page.Cursor, 0
		}
	}
}

// scope returns the query for the keys that the statement is confined to.
func (c *check) scope() client.Query {
	q := &c.Query
	scope := client.Query{
		HashKey: q.HashKey, SortKeyPrefix: q.SortKeyPrefix, SortKeyFrom: q.SortKeyFrom, SortKeyBelow: q.SortKeyBelow,
	}
	if c.brief {
		scope.Limit = sampleSize
	}
	return scope
}

// selected returns the records that the statement selects, and that also match the filter.
func (c *check) selected(also *expr.Filter) iter.Seq[expr.Row] {
	if c.only != nil {
		return slices.Values(slices.DeleteFunc([]expr.Row{*c.only}, func(r expr.Row) bool { return !also.Match(r) }))
	}
	q := c.scope()
	q.Index = c.Query.Index
	return c.search(q, c.where, also)
}

// changed is like selected, but ends at the statement's limit. Under a limit, it ignores the filter.
func (c *check) changed(also *expr.Filter) iter.Seq[expr.Row] {
	if c.Query.Limit == 0 {
		return c.selected(also)
	}
	return func(yield func(expr.Row) bool) {
		left := c.Query.Limit
		for r := range c.selected(nil) {
			if left--; !yield(r) || left == 0 {
				return
			}
		}
	}
}

func first(rows iter.Seq[expr.Row]) (_ expr.Row, found bool) {
	for r := range rows {
		return r, true
	}
	return expr.Row{}, false
}

// anywhere returns a record of the table that matches f. It begins with the statement's hash key, and searches no
// further if the user has no right to.
func (c *check) anywhere(f *expr.Filter) (r expr.Row, found bool) {
	if i := slices.IndexFunc(c.sample(), f.Match); i >= 0 {
		return c.sampled[i], true
	}
	if c.brief || c.err != nil {
		return r, false
	}
	if r, found = first(c.search(client.Query{HashKey: c.Query.HashKey}, nil, f)); found || c.Query.HashKey == nil {
		return r, found
	}
	if r, found = first(c.search(client.Query{}, nil, f)); errors.Is(c.err, client.ErrDenied) {
		c.err = nil
	}
	return r, found
}

func (c *check) exists(f *expr.Filter) bool {
	_, found := c.anywhere(f)
	return found
}

// inUse reports whether any record has the field.
func (c *check) inUse(f expr.Field) bool {
	if _, known := c.used[f.String()]; !known {
		c.used[f.String()] = !f.InDocument() || c.exists(f.Exists())
	}
	return c.used[f.String()]
}

// sample returns the first records of the statement's hash key, or of the table.
func (c *check) sample() []expr.Row {
	if c.sampled == nil {
		brief := check{Statement: c.Statement, ctx: c.ctx, brief: true} // an exact query will report the error
		q := client.Query{HashKey: c.Query.HashKey, Limit: sampleSize}
		c.sampled = slices.AppendSeq([]expr.Row{}, brief.search(q, nil, nil))
	}
	return c.sampled
}

// replacing returns the statement's filter with another in place of its ith test.
func (c *check) replacing(i int, other *expr.Filter) *expr.Filter {
	return c.where.Replacing(func(position int, test *expr.Filter) *expr.Filter {
		if position == i {
			return other
		}
		return test
	})
}

// writes reports whether the update changes the field.
func (c *check) writes(f expr.Field) bool {
	return slices.ContainsFunc(c.actions, func(a expr.Action) bool { return a.Target.Overlaps(f) })
}

// toExclude advises a filter that also requires the test, and can therefore only select fewer records.
func (c *check) toExclude(test string) string {
	return "to exclude such records, use the filter (" + c.Query.Where + ") and " + test
}

func nameOf(r expr.Row) string {
	return fmt.Sprintf("the record %s : %s", render.AppendQuoted(nil, r.HashKey), render.AppendQuoted(nil, r.SortKey))
}

func contains(fields []expr.Field, f expr.Field) bool { return slices.ContainsFunc(fields, f.Equal) }
