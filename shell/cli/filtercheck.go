package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Tables have no schema, so the servers cannot reject a filter that misspells a field or compares it with a value of
// another type. Under a negation, such a test is true for every record. Before a change, the shell therefore queries
// for a record that only such a test would select.

// AsWrittenFlag adds --as_written, which disables Run.CheckChange, and the flags for strict mode.
func AsWrittenFlag(f *pflag.FlagSet) {
	f.Bool("as_written", false, "run the expressions as they are written, without checking them for mistakes")
	StrictFlags(f)
}

// asWrittenVariable is the environment variable equivalent to --as_written. Strict mode ignores it, so that a leftover
// variable cannot disable the checks.
const asWrittenVariable = "ARION_AS_WRITTEN"

func (c *Run) isAsWritten() (bool, error) {
	text := os.Getenv(asWrittenVariable)
	isConsole := c.Session.Allow != nil // the console's environment is the server's, not the user's
	if text == "" || c.Flags.Lookup("as_written") == nil || c.Flags.Changed("as_written") || isConsole || c.IsStrict() {
		return c.FlagOn("as_written"), nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, Usagef(fmt.Sprintf("%s is %q; give 1 or 0", asWrittenVariable, text))
	}
	return on, nil
}

// filterCheck looks for mistakes in a query on the current table.
type filterCheck struct {
	c       *Run
	query   client.Query
	where   *expr.Filter
	terms   []expr.Term
	update  *expr.Update   // nil for a delete
	updated []string       // the paths that the update changes
	actions []*expr.Update // each action of the update by itself
	// brief limits each search to one short page. It is for reads, which must not become much slower.
	brief bool
	inUse map[string]bool // the results of isInUse
	found []warn.Warning
	err   error // of the first failed read
}

func (c *Run) newFilterCheck(q client.Query) *filterCheck {
	where, _ := expr.ParseFilter(q.Where) // fails only for an empty filter, and a nil filter has no terms
	return &filterCheck{c: c, query: q, where: where, terms: where.Terms(), inUse: map[string]bool{}}
}

func (c *Run) continuesListing() bool { return c.Position != "" || c.Flags.Changed("cursor") }

// CheckRead prints a warning if a short search shows that a time in the filter selects the wrong records.
func (c *Run) CheckRead(ctx context.Context, q client.Query) {
	if c.continuesListing() { // the warnings were printed with the first page
		return
	}
	f := c.newFilterCheck(q)
	f.brief = true
	f.checkTimes(ctx)
	c.PrintWarnings(f.found...)
}

// CheckRange returns a Refusal if a time in the bounds of a range delete selects the wrong records. The query expresses
// the bounds as a filter.
func (c *Run) CheckRange(ctx context.Context, q client.Query) error {
	f := c.newFilterCheck(q)
	f.checkTimes(ctx)
	// A range delete needs neither the right to read nor a server that can run queries.
	if errors.Is(f.err, client.ErrDenied) || errors.Is(f.err, client.ErrNotSupported) {
		return nil
	}
	return cmp.Or(f.err, c.refuse(f.found...))
}

// CheckChange checks an update or, if that is nil, a delete. It returns a Refusal if the command would change
// records or fields that the user has probably not meant or, in strict mode, if there is any warning.
func (c *Run) CheckChange(ctx context.Context, q client.Query, update *expr.Update) error {
	if asWritten, err := c.isAsWritten(); asWritten || err != nil {
		return cmp.Or(err, c.CheckStrict(nil))
	}
	f := c.newFilterCheck(q)
	if update != nil {
		f.setUpdate(update)
	}
	f.checkNegations(ctx)
	f.checkTimes(ctx)
	f.checkTimelessBounds(ctx)
	f.checkQuotedNames(ctx)
	f.checkTargets(ctx)
	if errors.Is(f.err, client.ErrNotSupported) {
		return &Refusal{
			Code: "NOT_CONFIRMED", What: c.Verb + ": this server cannot check the filter, so nothing was changed",
			Cause: f.err.Error(), Try: "add --as_written if the filter is right",
		}
	}
	if f.err != nil {
		return c.BlameModel(ctx, ModelRecords, f.err)
	}
	if err := c.CheckStrict(f.found); err != nil {
		return err
	}
	c.PrintWarnings(f.found...)
	return nil
}

// CheckUpdate returns a Refusal if an update of one record misspells one of its fields.
func (c *Run) CheckUpdate(ctx context.Context, t *client.Table, hashKey, sortKey []byte, update *expr.Update) error {
	if asWritten, err := c.isAsWritten(); asWritten || err != nil {
		return err
	}
	value, err := t.Get(ctx, hashKey, sortKey)
	if client.IsRetryable(err) {
		return err
	}
	if err != nil { // the update may create the record, and needs no right to read; otherwise it fails likewise
		return nil //nolint:nilerr // see above
	}
	f := c.newFilterCheck(client.Query{HashKey: hashKey})
	f.setUpdate(update)
	record := expr.Row{HashKey: hashKey, SortKey: sortKey, Value: value}
	f.checkTargetsIn(ctx, record, slices.Concat(f.updated, update.Sources()))
	return cmp.Or(f.err, c.refuse(f.found...))
}

// records returns the records that match q. It stores an error in f.err.
func (f *filterCheck) records(ctx context.Context, q client.Query) iter.Seq[expr.Row] {
	return func(yield func(expr.Row) bool) {
		var t *client.Table
		if f.err == nil {
			t, f.err = f.c.Session.CurrentTable(ctx)
		}
		// The first page is small, because most searches end at their first record.
		q.Limit = sampledRecords
		q.Scan, q.Patience = true, f.c.Session.Timeout/10
		for f.err == nil {
			var page client.QueryPage
			page, f.err = t.Query(ctx, q)
			for _, r := range page.Records {
				if !yield(expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expire: expr.ExpireOf(r.Expires)}) {
					return
				}
			}
			if page.Cursor == "" || f.brief {
				return
			}
			q.Cursor, q.Limit = page.Cursor, 0
		}
	}
}

// within returns a query for the records that match where, among those that the command's flags allow.
func (f *filterCheck) within(where string) client.Query {
	q := f.query
	return client.Query{
		HashKey: q.HashKey, SortKeyPrefix: q.SortKeyPrefix, SortKeyFrom: q.SortKeyFrom, SortKeyBelow: q.SortKeyBelow,
		Index: q.Index, Where: where,
	}
}

// selected returns the records that the command selects. The hint is a filter that spares the servers from sending the
// records in which the caller is not interested. It is omitted if it would exceed the limits of an expression.
func (f *filterCheck) selected(ctx context.Context, hint string) iter.Seq[expr.Row] {
	where := f.query.Where
	if narrower, err := expr.ParseFilter("(" + where + ") and (" + hint + ")"); err == nil {
		where = narrower.String()
	}
	return f.records(ctx, f.within(where))
}

// anyRecord reports whether a record of the table matches where. It begins with the records that the command's flags
// allow, and searches no others if the user has no right to read them.
func (f *filterCheck) anyRecord(ctx context.Context, where string) bool {
	q := client.Query{HashKey: f.query.HashKey, Where: where, NoValue: true}
	for range f.records(ctx, q) {
		return true
	}
	if q.HashKey == nil || f.err != nil {
		return false
	}
	q.HashKey = nil
	for range f.records(ctx, q) {
		return true
	}
	if errors.Is(f.err, client.ErrDenied) {
		f.err = nil
	}
	return false
}

// checkNegations looks for a record that the filter selects only because a field is missing or has another type.
func (f *filterCheck) checkNegations(ctx context.Context) {
	doubtful := make([]bool, len(f.terms))
	var unsuitable []string
	for i, term := range f.terms {
		isKey := term.Path == "$hash_key" || term.Path == "$sort_key"
		if !term.IfMissing || isKey || (term.Presence && term.Path == expr.ExpiresPath) {
			continue
		}
		// A test such as "is null" asks for the records that lack the field, unless all records do. That too is
		// intended in a backfill.
		if term.Presence && (f.isBackfill(ctx, term.Path) || f.isInUse(ctx, term.Path)) {
			continue
		}
		doubtful[i] = true
		unsuitable = append(unsuitable, "not "+term.Suitable)
	}
	if len(unsuitable) == 0 {
		return
	}
	refusesMissing, refusesType := !f.c.Accepts(warn.MissingField), !f.c.Accepts(warn.TypeMismatch)
	for r := range f.selected(ctx, strings.Join(unsuitable, " or ")) {
		var cause expr.Outcome
		isMeant := f.where.MatchWith(r, func(o expr.Outcome) bool {
			isGap := (o.Missing && refusesMissing) || (o.OtherType && refusesType)
			if o.Holds && isGap && doubtful[o.Term] && !f.fillsGap(ctx, r, o) {
				cause = o
				return false
			}
			return o.Holds
		})
		if !isMeant {
			f.found = append(f.found, f.explainGap(ctx, r, cause))
			return
		}
	}
}

// isBackfill reports whether the update sets the field, and the field is not a misspelling of another.
func (f *filterCheck) isBackfill(ctx context.Context, path string) bool {
	return overlaps(f.updated, path) && !isMisspelt(path, f.sample(ctx)...)
}

// sample returns a few records, from which to suggest the name of a field.
func (f *filterCheck) sample(ctx context.Context) []expr.Row {
	brief := filterCheck{c: f.c, brief: true} // an error only costs the suggestion
	return slices.Collect(brief.records(ctx, client.Query{HashKey: f.query.HashKey}))
}

// isInUse reports whether any record has the field.
func (f *filterCheck) isInUse(ctx context.Context, path string) bool {
	if _, known := f.inUse[path]; !known {
		f.inUse[path] = f.anyRecord(ctx, "exists("+path+")")
	}
	return f.inUse[path]
}

// fillsGap reports whether the update is meant for a record in which a test has found no suitable value. That is so if
// it sets a field that is missing or null, or gives the field the type that the test expects.
func (f *filterCheck) fillsGap(ctx context.Context, r expr.Row, gap expr.Outcome) bool {
	path := f.terms[gap.Term].Path
	if !overlaps(f.updated, path) {
		return false
	}
	updated, after := r, gap
	updated.Value, _ = f.update.Apply(r) // after a fault there is no value, so the field is missing
	f.where.MatchWith(updated, func(o expr.Outcome) bool {
		if o.Term == gap.Term {
			after = o
		}
		return o.Holds
	})
	if gap.OtherType {
		return jsonAt(r, path) == "null" || (!after.Missing && !after.OtherType)
	}
	// A field that no record has may be misspelt twice, unless the update marks the records that it has changed.
	return (!after.Holds && !isMisspelt(path, r)) || f.isInUse(ctx, path)
}

func jsonAt(r expr.Row, path string) string {
	parsed, _ := expr.ParsePaths(path) // the path comes from a parsed filter, so it is valid
	return string(expr.Extract(parsed, 0, r))
}

func (f *filterCheck) explainGap(ctx context.Context, r expr.Row, o expr.Outcome) warn.Warning {
	term := f.terms[o.Term]
	selects := "the filter selects " + nameOf(r) + " only because "
	stored := jsonAt(r, term.Path)
	if o.OtherType && stored == "null" {
		return warn.TypeMismatch.New(selects + "its " + term.Path + " is null").WithAdvice(
			f.toExclude(term.Path + " is not null"))
	}
	if o.OtherType {
		advice := "write the value in the filter with that type"
		if strings.HasPrefix(stored, `"`) {
			advice = "put the value in the filter in quotes"
		} else if strings.HasPrefix(stored, "[") && !strings.Contains(term.Path, "[*]") {
			advice = "write " + term.Path + "[*] to test the elements"
		}
		return warn.TypeMismatch.Newf("%sits %s has another type: it is %.60s; %s, or %s",
			selects, term.Path, stored, advice, f.toExclude(term.Suitable))
	}
	if stored != "" {
		return warn.MissingField.Newf("%sthe function has no result for its %s, which is %.60s",
			selects, term.Path, stored).WithAdvice(f.toExclude(term.Suitable))
	}
	w := warn.MissingField.New(selects + "it has no field " + term.Path)
	known := pathsIn(append(f.sample(ctx), r)...)
	if meant := similarPath(term.Path, f.c.Session.Table, known); meant != "" && !slices.Contains(known, term.Path) {
		return w.WithAdvice("did you mean " + meant + "?")
	}
	if term.Presence {
		return w.WithAdvice("no record has that field, so check its spelling")
	}
	return w.WithAdvice(f.toExclude("exists(" + term.Path + ")"))
}

// toExclude advises a filter that also requires the test. That filter can only select fewer records.
func (f *filterCheck) toExclude(test string) string {
	return "to exclude such records, use the filter (" + f.query.Where + ") and " + test
}

func nameOf(r expr.Row) string {
	return "the record " + Quoted(string(r.HashKey)) + " : " + Quoted(string(r.SortKey))
}

// overlaps reports whether one of the paths is the given field, a parent of it, or a part of it.
func overlaps(paths []string, field string) bool {
	contains := func(outer, inner string) bool {
		return strings.HasPrefix(inner+".", outer+".") || strings.HasPrefix(inner, outer+"[")
	}
	return slices.ContainsFunc(paths, func(path string) bool { return contains(path, field) || contains(field, path) })
}
