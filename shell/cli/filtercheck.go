package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
)

// Tables declare no fields, so the servers cannot tell a mistake in a filter from its meaning. The shell compares the
// filter with some records instead.

// checkedRecords is the size of the sample from which a check takes the names of fields.
const checkedRecords = 100

// AsWrittenFlag adds the flag that turns Run.CheckChange off, and those that make it strict.
func AsWrittenFlag(f *pflag.FlagSet) {
	f.Bool("as_written", false, "do not check the fields and times of --where against the records")
	StrictFlags(f)
}

// asWrittenVariable stands for --as_written in scripts that also run with shells which lack that flag.
// Strict mode ignores it, since a forgotten variable would disable its checks.
const asWrittenVariable = "ARION_AS_WRITTEN"

func (c *Run) takesFilterAsWritten() (bool, error) {
	text := os.Getenv(asWrittenVariable)
	isConsole := c.Session.Allow != nil // which has the server's environment
	if text == "" || c.Flags.Changed("as_written") || isConsole || c.IsStrict() {
		return c.FlagOn("as_written"), nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, Usagef(fmt.Sprintf("%s is %q; give 1 or 0", asWrittenVariable, text))
	}
	return on, nil
}

// doubt is a likely mistake in a filter.
type doubt struct {
	cause string
	fix   string
	stops bool // a change
}

// filterCheck looks for mistakes in the filter of a query on the table in use.
type filterCheck struct {
	c       *Run
	query   client.Query
	changes bool
	doubts  []doubt
	err     error // of the first read that has failed
	// known has the paths of the sample, which is read once. It is empty if the sample has no record.
	known   []string
	sampled bool
}

func (c *Run) continuesListing() bool { return c.Position != "" || c.Flags.Changed("cursor") }

// CheckRead warns if a filter spells a time in another way than the records do, names a key without its $, or has an
// escape or a variable in single quotes.
func (c *Run) CheckRead(ctx context.Context, q client.Query) {
	if c.continuesListing() { // the first page has had the warning
		return
	}
	check := filterCheck{c: c, query: q}
	check.missingDollars(ctx, check.terms())
	check.times(ctx)
	check.singleQuotes()
	c.PrintWarnings(check.warnings())
}

// CheckChange is CheckRead for a delete, or for an update of some paths. It also warns of negated fields and types that
// no sampled record has, and of spellings that mean something else in SQL. It returns a refusal if the filter
// evidently selects other records than were meant, and in strict mode at any warning.
func (c *Run) CheckChange(ctx context.Context, q client.Query, updated []string) error {
	if asWritten, err := c.takesFilterAsWritten(); asWritten || err != nil {
		return cmp.Or(err, c.CheckStrict(nil))
	}
	check := filterCheck{c: c, query: q, changes: true}
	check.negatedFields(ctx, updated)
	check.missingDollars(ctx, slices.DeleteFunc(check.terms(), func(t expr.Term) bool {
		return t.IfMissing || sets(updated, t.Path) // negatedFields has judged the former
	}))
	check.qualifiedTargets(ctx, updated)
	check.negatedTypes(ctx, updated)
	check.times(ctx)
	check.timelessBounds(ctx)
	check.misspeltFields(ctx, updated)
	check.singleQuotes()
	check.fieldsAsTexts(ctx)
	check.nullComparisons(ctx)
	for _, d := range check.doubts {
		if d.stops {
			return &Refusal{
				Code: "NOT_CONFIRMED", What: c.Verb + ": the filter seems to have a mistake, so nothing was changed",
				Cause: d.cause, Try: d.fix + ", or add --as_written if the filter is right",
			}
		}
	}
	if check.err != nil && c.IsStrict() && isTransient(check.err) {
		return check.err // with the status by which a script knows that it may try again
	}
	warnings := check.warnings()
	if check.err != nil && !errors.Is(check.err, client.ErrTableNotFound) {
		warnings = append(warnings, "the filter could not be checked against the records: "+check.err.Error())
	}
	if err := c.CheckStrict(warnings); err != nil {
		return err
	}
	c.doubts = check.doubts
	c.PrintWarnings(warnings)
	return nil
}

func isTransient(err error) bool {
	return slices.Contains([]int{ExitUnreachable, ExitBusy, ExitInterrupted}, failureOf(err, "").Exit)
}

func (f *filterCheck) terms() []expr.Term {
	where, _ := expr.ParseFilter(f.query.Where) // only the empty text fails here, and nil has no terms
	return where.Terms()
}

func (f *filterCheck) note(d doubt) {
	if !slices.Contains(f.doubts, d) {
		f.doubts = append(f.doubts, d)
	}
}

func (f *filterCheck) warnings() []string {
	return Mapped(f.doubts, func(d doubt) string { return d.cause + "; " + d.fix })
}

// search returns some records within the query's keys that pass a filter, as far as a short search finds them.
func (f *filterCheck) search(ctx context.Context, where string, limit int) []client.Match {
	return f.searchPage(ctx, where, limit).Records
}

func (f *filterCheck) searchPage(ctx context.Context, where string, limit int) (page client.QueryPage) {
	if f.err != nil {
		return page
	}
	f.err = f.c.Brief(ctx, func(ctx context.Context) error {
		t, err := f.c.Session.CurrentTable(ctx)
		if err != nil {
			return err
		}
		page, err = t.Query(ctx, client.Query{
			HashKey: f.query.HashKey, SortKeyPrefix: f.query.SortKeyPrefix,
			Where: where, Scan: true, Limit: limit, Patience: f.c.Session.Timeout / 10,
		})
		return err
	})
	return page
}

// knownPaths returns the paths that a sample of the records has.
func (f *filterCheck) knownPaths(ctx context.Context) []string {
	if !f.sampled {
		f.sampled = true
		if sample := f.search(ctx, "", checkedRecords); len(sample) > 0 {
			f.known = pathsIn(sample)
		}
	}
	return f.known
}

// valuesAt returns the decoded values at a path, from some records that pass a filter.
func (f *filterCheck) valuesAt(ctx context.Context, path, where string) (values []any) {
	parsed, _ := expr.ParsePaths(path) // it comes from a filter
	var document expr.Document
	for _, r := range f.search(ctx, where, sampledRecords) {
		document.Reset(expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value})
		document.Each(parsed, 0, func(v expr.Value) bool {
			values = append(values, decoded(v.JSON()))
			return true
		})
	}
	return values
}

// negatedFields looks for tests that hold only because no record has their field.
func (f *filterCheck) negatedFields(ctx context.Context, updated []string) {
	terms := slices.DeleteFunc(f.terms(), func(t expr.Term) bool { return !t.IfMissing })
	if len(terms) == 0 {
		return
	}
	known := f.knownPaths(ctx)
	for _, term := range terms {
		if len(known) == 0 || slices.Contains(known, term.Path) {
			continue
		}
		if found := f.search(ctx, "exists("+term.Path+")", 1); len(found) > 0 {
			continue
		}
		d := doubt{
			cause: fmt.Sprintf("no sampled record has the field %s, and its test holds wherever it is missing", term.Path),
			fix:   "check its spelling and case",
		}
		if meant, evident := meantField(term.Path, f.c.Session.Table, known); meant != "" {
			d.fix = "write " + meant
			deletes := len(updated) == 0
			d.stops = !sets(updated, term.Path) && (evident || (deletes && f.suitsOperands(ctx, meant, term)))
		}
		f.note(d)
	}
}

// missingDollars looks for the name of a printed column, such as hash_key, which a filter takes for a field.
func (f *filterCheck) missingDollars(ctx context.Context, terms []expr.Term) {
	for _, term := range terms {
		at := slices.IndexFunc(recordColumns, func(column string) bool { return letters(column) == letters(term.Path) })
		if at < 0 || strings.HasPrefix(term.Path, "$") {
			continue
		}
		if len(f.search(ctx, "exists("+term.Path+")", 1)) == 0 && len(f.search(ctx, "", 1)) > 0 {
			column := recordColumns[at]
			f.note(doubt{
				cause: "no sampled record has the field " + term.Path,
				fix:   fmt.Sprintf("write $%s for the record's %s", column, strings.ReplaceAll(column, "_", " ")),
			})
		}
	}
}

// qualifiedTargets looks for SQL's "set orders.total = 5", which would add an object and leave the field as it is.
func (f *filterCheck) qualifiedTargets(ctx context.Context, updated []string) {
	table := f.c.Session.Table
	for _, path := range updated {
		field, qualified := strings.CutPrefix(path, table+".")
		if !qualified || len(f.search(ctx, "exists("+table+")", 1)) > 0 {
			continue
		}
		if len(f.search(ctx, "exists($value."+field+")", 1)) > 0 {
			f.note(doubt{cause: "no sampled record has the field " + path, fix: "write " + field + " without the table"})
		}
	}
}

// sets reports whether an update of some paths may introduce a field, also by setting one of its parents.
func sets(updated []string, field string) bool {
	return slices.ContainsFunc(updated, func(path string) bool {
		return field == path || strings.HasPrefix(field, path+".") || strings.HasPrefix(field, path+"[")
	})
}

var (
	arrayPosition = regexp.MustCompile(`\[\d+\]`)
	punctuation   = regexp.MustCompile(`^\$value[.\[]|[^\pL\pN]`)
)

// letters returns a path in lower case, and without its punctuation.
func letters(path string) string { return strings.ToLower(punctuation.ReplaceAllString(path, "")) }

// shortestTypo is the length from which two names that differ in one letter are unlikely to be two fields.
const shortestTypo = 5

// meantField returns the known path for which an unknown one may be a slip, or "". The slip is evident if both have the
// same letters. Names that differ in a letter, such as shipped and shipper, may well be two fields.
func meantField(path, table string, known []string) (meant string, evident bool) {
	path = arrayPosition.ReplaceAllString(path, "[*]")
	if slices.Contains(known, path) { // the arrays are merely shorter
		return "", false
	}
	if at := strings.IndexAny(path, ".["); at > 0 && !slices.Contains(known, path[:at]) {
		isAlias := at == 1 // as in SQL's "from orders o"
		if isAlias || path[:at] == "value" || path[:at] == table {
			path = path[at:]
		}
	}
	typed, near := letters(path), ""
	for _, candidate := range known {
		name := letters(candidate)
		if name == typed {
			return candidate, true
		}
		numbered := strings.ContainsAny(name+typed, "0123456789")
		long := utf8.RuneCountInString(name) >= shortestTypo
		if long && !numbered && candidate != "$value" && EditDistance(name, typed) == 1 {
			near = candidate
		}
	}
	sorted := func(name string) []rune { return slices.Sorted(slices.Values([]rune(name))) }
	return near, slices.Equal(sorted(letters(near)), sorted(typed))
}
