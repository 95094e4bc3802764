package cli

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
)

// Some spellings have one meaning in SQL or in the rest of the shell, and another in an expression. Parsing removes
// the evidence, such as the kind of quotes, so these checks examine the text as it was written.

// writtenExpression is the text of a filter or of an update's actions.
type writtenExpression struct {
	text     string
	isFilter bool
	isSQL    bool // it is part of a statement, where double quotes can also enclose a field
}

var (
	// writtenTest matches a path, an operator and a text, in the result of MaskQuoted.
	writtenTest = regexp.MustCompile(`(?i)([\pL\w$.*\[\]']+)(\s*[!<>=]{1,2}\s*|\s+between\s+)('+)`)
	// nullOperand matches null after an operator or in a list, but not in "is null".
	nullOperand = regexp.MustCompile(`(?i)[=>(\[,]\s*(null)\b`)
	plainName   = regexp.MustCompile(`^[a-z_][a-z\d_]*$`)
	escape      = regexp.MustCompile(`\\.`)
	structure   = regexp.MustCompile(`(^[_$]|[.*])|.`)
	variableUse = regexp.MustCompile(`\$\{([^}]*)\}`)
)

// operandsOf calls visit for each path that an expression compares with a text, or sets to one.
// isUsual says that it has the form status = "done", whose quotes SQL would not need around a field.
func (e writtenExpression) operandsOf(visit func(path, operand string, isUsual bool)) {
	for _, at := range writtenTest.FindAllStringSubmatchIndex(MaskQuoted(e.text), -1) {
		left, operand := e.text[at[2]:at[3]], e.text[at[6]:at[7]]
		operator := strings.TrimSpace(e.text[at[4]:at[5]])
		if path, err := expr.CanonicalSQLPath(left); err == nil {
			visit(path, operand, left[0] != '"' && operator == "=" && plainName.MatchString(strings.Trim(operand, `"`)))
		}
	}
}

// singleQuotes looks for escapes and variables that are treated differently than their author may expect.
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
				cause: found + " in single quotes is a control character in an expression",
				fix:   fmt.Sprintf(`write \%s for a backslash and a letter, or use double quotes for that character`, found),
			})
		}
	}
}

func (f *filterCheck) keptVariables(quoted string) {
	for _, found := range variableUse.FindAllStringSubmatch(quoted, -1) {
		if _, defined := f.c.Session.Variables[found[1]]; defined {
			f.note(doubt{
				cause: "the variable " + found[0] + " is not replaced in single quotes",
				fix:   fmt.Sprintf(`write ? with --arg=%s for its value, or \x24{%s} for these characters`, found[0], found[1]),
			})
		}
	}
}

// fieldsAsTexts looks for SQL's "ship" <> "bill", whose right side is a text although it names a field.
func (f *filterCheck) fieldsAsTexts(ctx context.Context) {
	for _, e := range f.c.expressions {
		e.operandsOf(func(path, operand string, isUsual bool) {
			name, isText := decoded([]byte(operand)).(string) // only in double quotes
			field := expr.MemberPath("$value", name)
			if !e.isSQL || !isText || !slices.Contains(f.knownPaths(ctx), field) {
				return
			}
			// A filter of the usual form may have no match left, and a field such as paid = true is not a likely status.
			if isUsual && (e.isFilter || (f.holdsTexts(ctx, path) && !f.holdsTexts(ctx, field))) {
				return
			}
			if len(f.search(ctx, path+" = "+operand, 1)) > 0 { // the text is a usual value there
				return
			}
			d := doubt{
				cause: operand + " is taken as a text, although records have a field of that name",
				fix:   "put a text in single quotes; an update cannot copy a field",
			}
			if e.isFilter {
				d.fix = "write $value[" + operand + "] for the field, or put a text in single quotes"
			}
			f.note(d)
		})
	}
}

func (f *filterCheck) holdsTexts(ctx context.Context, path string) bool {
	return len(f.search(ctx, path+` >= ""`, 1)) > 0
}

// nullComparisons looks for email != null, which also selects the records without that field.
func (f *filterCheck) nullComparisons(ctx context.Context) {
	for _, path := range unequalToNull(f.query.Where) {
		page := f.searchPage(ctx, "("+f.query.Where+") and not exists("+path+")", 1)
		// An unfinished search does not rule such records out, unless another test asks for the field.
		required := slices.ContainsFunc(f.terms(), func(t expr.Term) bool { return t.Path == path && !t.IfMissing })
		if len(page.Records) > 0 || (page.Cursor != "" && !required) {
			f.note(doubt{
				cause: path + " != null also holds for records that lack the field",
				fix:   fmt.Sprintf("write %s is not null to leave them out", path),
			})
		}
	}
}

// unequalToNull returns the paths of a filter's negated comparisons with null. Terms omit null from their operands,
// so it is replaced by a marker first.
func unequalToNull(where string) (paths []string) {
	const marker = `"(the operand null)"`
	for _, at := range slices.Backward(nullOperand.FindAllStringSubmatchIndex(MaskQuoted(where), -1)) {
		where = where[:at[2]] + marker + where[at[3]:]
	}
	marked, _ := expr.ParseFilter(where) // nil has no terms
	for _, term := range marked.Terms() {
		if term.Negated && slices.ContainsFunc(term.Operands, func(o []byte) bool { return string(o) == marker }) {
			paths = append(paths, term.Path)
		}
	}
	return paths
}

// misspeltFields looks for paths that no record has, although a field differs from them only in case or punctuation.
// SQL ignores the case of names.
func (f *filterCheck) misspeltFields(ctx context.Context, paths []string) {
	for _, path := range paths {
		written, meant := respelling(arrayPosition.ReplaceAllString(path, "[*]"), f.knownPaths(ctx))
		// A command that names both spellings means both, as in a rename.
		if meant == "" || slices.Contains(paths, meant) || len(f.search(ctx, "exists("+written+")", 1)) > 0 {
			continue
		}
		f.note(doubt{
			cause: fmt.Sprintf("no sampled record has the field %s, but some have %s", written, meant),
			fix:   "write " + meant + ", since names must match exactly",
		})
	}
}

// respelling returns the path or its nearest parent that has the same letters as a known one, and that known path.
// Both are empty if there is none, or if the spelling is the same.
func respelling(path string, known []string) (written, meant string) {
	for ; path != "" && !slices.Contains(known, path); path = path[:max(strings.LastIndexAny(path, ".["), 0)] {
		at := slices.IndexFunc(known, func(other string) bool { return sameField(path, other) })
		if _, err := expr.ParsePaths(path); at >= 0 && err == nil { // a quoted name may have been cut
			return path, known[at]
		}
	}
	return "", ""
}

// sameField reports whether two paths differ only in case and in the separators between words.
// The pairs id and _id, user_id and user.id, and value and $value do not qualify.
func sameField(a, b string) bool {
	a, b = strings.TrimPrefix(a, "$value["), strings.TrimPrefix(b, "$value[")
	return letters(a) == letters(b) && structure.ReplaceAllString(a, "$1") == structure.ReplaceAllString(b, "$1")
}

// ExplainNoMatch follows a query that has found nothing. It warns if the filter has misspelt the name of a field.
func (c *Run) ExplainNoMatch(ctx context.Context, q client.Query) {
	if c.continuesListing() || !c.Session.Printer.People() { // programs need not pay for the sample
		return
	}
	check := filterCheck{c: c, query: q}
	check.misspeltFields(ctx, Mapped(check.terms(), func(t expr.Term) string { return t.Path }))
	c.PrintWarnings(check.warnings())
}
