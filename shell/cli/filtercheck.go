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
	"github.com/arionkv/arion/shell/warn"
)

// Tables have no schema, so the servers cannot detect a mistake such as a misspelt field in a filter. The
// shell looks for likely mistakes by comparing the filter with a sample of the records.

// checkedRecords is the number of records that are sampled to collect field names.
const checkedRecords = 100

// AsWrittenFlag adds --as_written, which disables Run.CheckChange, and the flags for strict mode.
func AsWrittenFlag(f *pflag.FlagSet) {
	f.Bool("as_written", false, "skip checking the fields and times in --where against the stored records")
	StrictFlags(f)
}

// asWrittenVariable is the environment variable equivalent to --as_written, for scripts that must also run
// with older shells that lack the flag. Strict mode ignores it, so that a leftover variable cannot disable
// the checks.
const asWrittenVariable = "ARION_AS_WRITTEN"

func (c *Run) takesFilterAsWritten() (bool, error) {
	text := os.Getenv(asWrittenVariable)
	isConsole := c.Session.Allow != nil // the console's environment is the server's, not the user's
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
	cause warn.Warning
	fix   string
	stops bool // serious enough to block an update or delete
}

// filterCheck looks for likely mistakes in the filter of a query on the current table.
type filterCheck struct {
	c       *Run
	query   client.Query
	changes bool
	doubts  []doubt
	err     error // error of the first failed read
	// known lists the field paths in the sample, which is read only once. It is empty if the sample contains no
	// records.
	known   []string
	sampled bool
}

func (c *Run) continuesListing() bool { return c.Position != "" || c.Flags.Changed("cursor") }

// CheckRead prints warnings about likely mistakes in the filter of a read-only query. It detects a time whose
// format differs from the format of the stored times, and a name such as $hash_key written without the $.
func (c *Run) CheckRead(ctx context.Context, q client.Query) {
	if c.continuesListing() { // the warnings were printed with the first page
		return
	}
	check := filterCheck{c: c, query: q}
	check.missingDollars(ctx, check.terms())
	check.times(ctx)
	c.PrintWarnings(check.warnings()...)
}

// CheckChange is like CheckRead, but for a delete, or for an update of the paths in updated. It also warns
// about negated tests on fields or types that no sampled record has, and about syntax that has a different
// meaning in SQL. It returns a Refusal if the filter clearly selects unintended records or, in strict mode,
// if there is any warning.
func (c *Run) CheckChange(ctx context.Context, q client.Query, updated []string) error {
	if asWritten, err := c.takesFilterAsWritten(); asWritten || err != nil {
		return cmp.Or(err, c.CheckStrict(nil))
	}
	check := filterCheck{c: c, query: q, changes: true}
	check.negatedFields(ctx, updated)
	check.missingDollars(ctx, slices.DeleteFunc(check.terms(), func(t expr.Term) bool {
		return t.IfMissing || sets(updated, t.Path) // negatedFields has already checked the IfMissing terms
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
				Cause: d.cause.Text, Try: d.fix + ", or add --as_written if the filter is right",
			}
		}
	}
	if check.err != nil && c.IsStrict() && isTransient(check.err) {
		return check.err // keep the exit status, so that a script can see that it may retry
	}
	warnings := check.warnings()
	if check.err != nil && !errors.Is(check.err, client.ErrTableNotFound) {
		warnings = append(warnings, warn.FilterUnchecked.With(check.err.Error()))
	}
	if err := c.CheckStrict(warnings); err != nil {
		return err
	}
	c.doubts = check.doubts
	c.PrintWarnings(warnings...)
	return nil
}

func isTransient(err error) bool {
	return slices.Contains([]int{ExitUnreachable, ExitBusy, ExitInterrupted}, failureOf(err, "").Exit)
}

func (f *filterCheck) terms() []expr.Term {
	where, _ := expr.ParseFilter(f.query.Where) // fails only for an empty filter, and a nil filter has no terms
	return where.Terms()
}

func (f *filterCheck) note(d doubt) {
	if !slices.Contains(f.doubts, d) {
		f.doubts = append(f.doubts, d)
	}
}

func (f *filterCheck) warnings() (all []warn.Warning) {
	for _, d := range f.doubts {
		all = append(all, d.cause.WithAdvice(d.fix))
	}
	return all
}

// search returns up to limit records in the query's key range that match where. The search has a short time
// limit, so it may miss matching records.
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

// knownPaths returns the field paths that occur in a sample of the records.
func (f *filterCheck) knownPaths(ctx context.Context) []string {
	if !f.sampled {
		f.sampled = true
		if sample := f.search(ctx, "", checkedRecords); len(sample) > 0 {
			f.known = pathsIn(sample)
		}
	}
	return f.known
}

// valuesAt returns the decoded values at path in a sample of the records that match where.
func (f *filterCheck) valuesAt(ctx context.Context, path, where string) (values []any) {
	parsed, _ := expr.ParsePaths(path) // the path comes from a parsed filter, so it is valid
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

// negatedFields looks for conditions that are true only because no record has the tested field. For example, a
// != comparison on a misspelt field name matches every record.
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
			cause: warn.MissingField.With(term.Path),
			fix:   "check its spelling and case",
		}
		if meant, evident := likelyIntendedField(term.Path, f.c.Session.Table, known); meant != "" {
			d.fix = "write " + meant
			deletes := len(updated) == 0
			d.stops = !sets(updated, term.Path) && (evident || (deletes && f.suitsOperands(ctx, meant, term)))
		}
		f.note(d)
	}
}

// missingDollars looks for an output column name such as hash_key that is used without its $. A filter treats
// such a name as a field of the value.
func (f *filterCheck) missingDollars(ctx context.Context, terms []expr.Term) {
	for _, term := range terms {
		at := slices.IndexFunc(recordColumns, func(column string) bool { return letters(column) == letters(term.Path) })
		if at < 0 || strings.HasPrefix(term.Path, "$") {
			continue
		}
		if len(f.search(ctx, "exists("+term.Path+")", 1)) == 0 && len(f.search(ctx, "", 1)) > 0 {
			column := recordColumns[at]
			f.note(doubt{
				cause: warn.MissingDollar.With(term.Path),
				fix:   fmt.Sprintf("write $%s for the record's %s", column, strings.ReplaceAll(column, "_", " ")),
			})
		}
	}
}

// qualifiedTargets looks for an update target that is qualified with the table name, as in SQL's "set
// orders.total = 5". That would add an object named orders and leave the field total unchanged.
func (f *filterCheck) qualifiedTargets(ctx context.Context, updated []string) {
	table := f.c.Session.Table
	for _, path := range updated {
		field, qualified := strings.CutPrefix(path, table+".")
		if !qualified || len(f.search(ctx, "exists("+table+")", 1)) > 0 {
			continue
		}
		if len(f.search(ctx, "exists($value."+field+")", 1)) > 0 {
			f.note(doubt{cause: warn.QualifiedField.With(path), fix: "write " + field + " without the table"})
		}
	}
}

// sets reports whether updating the given paths can create field, either directly or by setting one of its
// parents.
func sets(updated []string, field string) bool {
	return slices.ContainsFunc(updated, func(path string) bool {
		return field == path || strings.HasPrefix(field, path+".") || strings.HasPrefix(field, path+"[")
	})
}

var (
	arrayPosition = regexp.MustCompile(`\[\d+\]`)
	punctuation   = regexp.MustCompile(`^\$value[.\[]|[^\pL\pN]`)
)

// letters returns path in lower case with all punctuation removed.
func letters(path string) string { return strings.ToLower(punctuation.ReplaceAllString(path, "")) }

// shortestTypo is the minimum length at which a one-letter difference between two names is treated as a
// likely typo.
const shortestTypo = 5

// likelyIntendedField guesses which known field path the user meant when typing an unknown path. It returns ""
// if no known path is similar. The boolean is true if the typed path and the guess consist of the same letters.
// Otherwise the guess is uncertain, because names that differ in one letter, such as "shipped" and "shipper",
// may be different fields.
func likelyIntendedField(path, table string, known []string) (meant string, evident bool) {
	path = arrayPosition.ReplaceAllString(path, "[*]")
	if slices.Contains(known, path) { // the field exists, but the sampled arrays are shorter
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
