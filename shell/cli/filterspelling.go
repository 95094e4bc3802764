package cli

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Some syntax means one thing in SQL or elsewhere in the shell, and another in an expression. Parsing
// discards details such as the kind of quotes, so the checks in this file examine the original text.

// writtenExpression is the original text of a filter or of an update's actions.
type writtenExpression struct {
	text     string
	isFilter bool
	isSQL    bool // part of an SQL-style statement, where double quotes can also enclose a field name
}

var (
	// writtenTest matches a path, an operator and a string literal in the output of MaskQuoted.
	writtenTest = regexp.MustCompile(`(?i)([\pL\w$.*\[\]']+)(\s*[!<>=]{1,2}\s*|\s+between\s+)('+)`)
	// nullOperand matches null after an operator or in a list, but not in "is null".
	nullOperand = regexp.MustCompile(`(?i)[=>(\[,]\s*(null)\b`)
	plainName   = regexp.MustCompile(`^[a-z_][a-z\d_]*$`)
	escape      = regexp.MustCompile(`\\.`)
	structure   = regexp.MustCompile(`(^[_$]|[.*])|.`)
	variableUse = regexp.MustCompile(`\$\{([^}]*)\}`)
)

// operandsOf finds the places where the expression compares a field with a string or assigns a string to a
// field, and calls the visit function for each place.
//
// The isUsual argument is true for the common form status = "done": an unquoted path, the = operator and a plain
// lower-case word. In that form, the word in double quotes is probably meant as a string and not as an SQL
// identifier, because such an identifier would need no quotes.
func (e writtenExpression) operandsOf(visit func(path, operand string, isUsual bool)) {
	for _, at := range writtenTest.FindAllStringSubmatchIndex(MaskQuoted(e.text), -1) {
		left, operand := e.text[at[2]:at[3]], e.text[at[6]:at[7]]
		operator := strings.TrimSpace(e.text[at[4]:at[5]])
		if path, err := expr.CanonicalSQLPath(left); err == nil {
			visit(path, operand, left[0] != '"' && operator == "=" && plainName.MatchString(strings.Trim(operand, `"`)))
		}
	}
}

// CheckQuotes prints a warning for each escape sequence or variable in single quotes in the command's expressions.
// Parameters.Done calls it, except for the commands that can change records by a filter. They call either CheckQuotes
// or CheckChange.
func (c *Run) CheckQuotes() {
	if c.continuesListing() { // the warnings were printed with the first page
		return
	}
	check := filterCheck{c: c}
	check.singleQuotes()
	printed := c.warned.list()
	c.PrintWarnings(slices.DeleteFunc(check.warnings(), func(w warn.Warning) bool {
		return slices.Contains(printed, w)
	})...)
}

// singleQuotes looks for escapes and variables in quoted strings that may not behave as the user expects.
func (f *filterCheck) singleQuotes() {
	for _, e := range f.c.expressions {
		for _, quoted := range quotedText.FindAllString(e.text, -1) {
			f.controlEscapes(quoted)
			f.keptVariables(quoted)
		}
	}
}

func (f *filterCheck) controlEscapes(quoted string) {
	for _, found := range escape.FindAllString(quoted, -1) {
		if quoted[0] == '\'' && strings.ContainsAny(found[1:], "bfnrt") {
			f.note(doubt{
				cause: warn.ControlEscape.With(found),
				fix:   fmt.Sprintf(`write \%s for a backslash and a letter, or use double quotes for that character`, found),
			})
		}
	}
}

func (f *filterCheck) keptVariables(quoted string) {
	for _, found := range variableUse.FindAllStringSubmatch(quoted, -1) {
		if _, defined := f.c.Session.Variables[found[1]]; defined {
			f.note(doubt{
				cause: warn.UnexpandedVariable.With(found[0]),
				fix:   fmt.Sprintf(`write ? with --arg=%s for its value, or \x24{%s} for these characters`, found[0], found[1]),
			})
		}
	}
}

// fieldsAsTexts looks for comparisons such as SQL's "ship" <> "bill", where the right side names a field but
// is treated as a string.
func (f *filterCheck) fieldsAsTexts(ctx context.Context) {
	for _, e := range f.c.expressions {
		e.operandsOf(func(path, operand string, isUsual bool) {
			name, isText := decoded([]byte(operand)).(string) // succeeds only for double quotes
			field := expr.MemberPath("$value", name)
			if !e.isSQL || !isText || !slices.Contains(f.knownPaths(ctx), field) {
				return
			}
			// Avoid false alarms for the form status = "paid". A correct filter may simply have no matches left. In
			// an update, a non-string field such as paid = true is unlikely to be meant as the value of a string
			// field.
			if isUsual && (e.isFilter || (f.holdsTexts(ctx, path) && !f.holdsTexts(ctx, field))) {
				return
			}
			// some record has this string at the path, so the string is intended
			if len(f.search(ctx, path+" = "+operand, 1)) > 0 {
				return
			}
			d := doubt{
				cause: warn.FieldAsString.With(operand),
				fix:   "put a string in single quotes; an update cannot copy a field",
			}
			if e.isFilter {
				d.fix = fmt.Sprintf("write $value[%s] for the field, or put a string in single quotes", operand)
			}
			if isUsual && f.mayAssignWord(ctx, path, field) {
				return
			}
			f.note(d)
		})
	}
}

// mayAssignWord reports whether an assignment such as channel = "email" is plausible as it is written, although email
// is also a field. That is so if email holds strings, and channel holds strings or nothing yet.
func (f *filterCheck) mayAssignWord(ctx context.Context, path, field string) bool {
	return f.holdsTexts(ctx, field) && (f.holdsTexts(ctx, path) || len(f.search(ctx, path+" is not null", 1)) == 0)
}

func (f *filterCheck) holdsTexts(ctx context.Context, path string) bool {
	return len(f.search(ctx, path+` >= ""`, 1)) > 0
}

// nullComparisons looks for conditions such as email != null, which also match records that lack the field.
func (f *filterCheck) nullComparisons(ctx context.Context) {
	for _, path := range unequalToNull(f.query.Where) {
		page := f.searchPage(ctx, "("+f.query.Where+") and not exists("+path+")", 1)
		// If the search stopped early, such records may still exist, unless another condition requires the field.
		required := slices.ContainsFunc(f.terms(), func(t expr.Term) bool { return t.Path == path && !t.IfMissing })
		if len(page.Records) > 0 || (page.Cursor != "" && !required) {
			f.note(doubt{
				cause: warn.NullComparison.With(path),
				fix:   fmt.Sprintf("write %s is not null to exclude them", path),
			})
		}
	}
}

// unequalToNull returns the paths that the filter compares with null in a negated condition. Filter.Terms
// omits null operands, so each null is first replaced by a marker string.
func unequalToNull(where string) (paths []string) {
	const marker = `"(the operand null)"`
	for _, at := range slices.Backward(nullOperand.FindAllStringSubmatchIndex(MaskQuoted(where), -1)) {
		where = where[:at[2]] + marker + where[at[3]:]
	}
	marked, _ := expr.ParseFilter(where) // a nil filter has no terms
	for _, term := range marked.Terms() {
		if term.Negated && slices.ContainsFunc(term.Operands, func(o []byte) bool { return string(o) == marker }) {
			paths = append(paths, term.Path)
		}
	}
	return paths
}

// misspeltFields looks for paths that no record has but that differ from an existing field only in case or
// punctuation. This is an easy mistake for SQL users, because SQL names are case-insensitive.
func (f *filterCheck) misspeltFields(ctx context.Context, paths []string) {
	for _, path := range paths {
		written, meant := respelling(arrayPosition.ReplaceAllString(path, "[*]"), f.knownPaths(ctx))
		// If the command uses both spellings, as a rename does, both are intended.
		if meant == "" || slices.Contains(paths, meant) || len(f.search(ctx, "exists("+written+")", 1)) > 0 {
			continue
		}
		f.note(doubt{
			cause: warn.MisspeltField.With(written, meant),
			fix:   "write " + meant + ", since names must match exactly",
		})
	}
}

// respelling looks for a known path that equals the given path except for letter case and word separators. If
// there is none, it tries the path's parents, nearest first. It returns the path or parent as the user wrote it,
// and the known spelling. Both results are empty if nothing matches, or if the user's spelling is already
// correct.
func respelling(path string, known []string) (written, meant string) {
	for ; path != "" && !slices.Contains(known, path); path = path[:max(strings.LastIndexAny(path, ".["), 0)] {
		at := slices.IndexFunc(known, func(other string) bool { return sameField(path, other) })
		// removing the last component may have cut a quoted name in two
		if _, err := expr.ParsePaths(path); at >= 0 && err == nil {
			return path, known[at]
		}
	}
	return "", ""
}

// sameField reports whether two paths differ only in case and word separators. It is false for id and _id,
// for user_id and user.id, and for value and $value.
func sameField(a, b string) bool {
	a, b = strings.TrimPrefix(a, "$value["), strings.TrimPrefix(b, "$value[")
	return letters(a) == letters(b) && structure.ReplaceAllString(a, "$1") == structure.ReplaceAllString(b, "$1")
}

// ExplainNoMatch prints a warning if the filter of q appears to misspell a field name. Call it after a query
// has returned no records.
func (c *Run) ExplainNoMatch(ctx context.Context, q client.Query) {
	if c.continuesListing() || !c.Session.Printer.People() { // skip the cost of sampling if the output is for a program
		return
	}
	check := filterCheck{c: c, query: q}
	check.misspeltFields(ctx, Mapped(check.terms(), func(t expr.Term) string { return t.Path }))
	c.PrintWarnings(check.warnings()...)
}
