package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Some syntax means one thing in SQL or elsewhere in the shell, and another in an expression. Parsing discards details
// such as the kind of quotes, so some checks in this file examine the original text.

// writtenExpression is the original text of a filter or of an update's actions.
type writtenExpression struct {
	text     string
	isFilter bool
	isSQL    bool // part of an SQL-style statement, where double quotes can also enclose a field name
}

var (
	// writtenTest matches a path, an operator and a string literal in the output of MaskQuoted.
	writtenTest   = regexp.MustCompile(`(?i)([\pL\w$.*\[\]']+)(\s*[!<>=]{1,2}\s*|\s+between\s+)('+)`)
	plainName     = regexp.MustCompile(`^[a-z_][a-z\d_]*$`)
	escape        = regexp.MustCompile(`\\.`)
	variableUse   = regexp.MustCompile(`\$\{([^}]*)\}`)
	arrayPosition = regexp.MustCompile(`\[\d+\]`)
	punctuation   = regexp.MustCompile(`^\$value[.\[]|[^\pL\pN]`)
	// structure captures the punctuation and symbols of a path that neither separate words nor quote a name.
	structure = regexp.MustCompile(`(^_|\B-|-\B|[^-\pL\pN_ "\[\]])|.`)
)

// quotingMistakes looks for escapes and variables in the quoted strings of an expression that do not mean what they
// mean in SQL or in the rest of a script.
func quotingMistakes(text string, variables map[string]string) (mistakes []warn.Warning) {
	for _, quoted := range quotedText.FindAllString(text, -1) {
		for _, found := range escape.FindAllString(quoted, -1) {
			if quoted[0] == '\'' && strings.ContainsAny(found[1:], "bfnrt") {
				mistakes = append(mistakes, warn.ControlEscape.Newf(`%s in single quotes is a control character; `+
					`write \%[1]s for a backslash and a letter, or use double quotes for that character`, found))
				break
			}
		}
		for _, found := range variableUse.FindAllStringSubmatch(quoted, -1) {
			if _, defined := variables[found[1]]; defined {
				mistakes = append(mistakes, warn.UnexpandedVariable.Newf(`%s is not replaced in single quotes; `+
					`write ? with --arg=%[1]s for its value, or \x24{%s} for these characters`, found[0], found[1]))
			}
		}
	}
	return mistakes
}

// checkQuotedNames looks for comparisons such as SQL's "ship" <> "bill", where the right side names a field but is
// read as a string.
func (f *filterCheck) checkQuotedNames(ctx context.Context) {
	for _, e := range f.c.expressions {
		for _, at := range writtenTest.FindAllStringSubmatchIndex(MaskQuoted(e.text), -1) {
			left, operand := e.text[at[2]:at[3]], e.text[at[6]:at[7]]
			operator := strings.TrimSpace(e.text[at[4]:at[5]])
			var name string
			path, err := expr.CanonicalSQLPath(left)
			if !e.isSQL || err != nil || json.Unmarshal([]byte(operand), &name) != nil {
				continue
			}
			// In status = "paid" the word is a string, since such a name would need no quotes. It is suspect only if it
			// is assigned to a field that holds no strings.
			intended := path + " = " + operand
			if left[0] != '"' && operator == "=" && plainName.MatchString(name) {
				if e.isFilter || !f.selectsField(ctx, path) {
					continue
				}
				intended = fmt.Sprintf(`%s >= "" or %[1]s = null`, path)
			}
			if f.selectsField(ctx, expr.MemberPath("$value", name)) && !f.anyRecord(ctx, intended) {
				f.found = append(f.found, warn.FieldAsString.Newf("%s is read as a string, but is also the name of a "+
					"field; put a string in single quotes, or in a filter write $value[%[1]s] for the field", operand))
			}
		}
	}
}

// selectsField reports whether the command selects a record that has the field.
func (f *filterCheck) selectsField(ctx context.Context, path string) bool {
	has, err := expr.ParseFilter("exists(" + path + ")")
	if err != nil { // no field can have that name
		return false
	}
	for r := range f.selected(ctx, has.String()) {
		if has.Match(r) {
			return true
		}
	}
	return false
}

// checkTargets looks for an update such as "set Total = 0" or "set orders.total = 0", which would add a field and leave
// the field total unchanged. It also checks the fields that the update reads.
func (f *filterCheck) checkTargets(ctx context.Context) {
	if f.update == nil {
		return
	}
	named := slices.Concat(f.updated, f.update.Sources())
	fresh := slices.DeleteFunc(named, func(path string) bool { return f.selectsField(ctx, path) })
	if len(fresh) == 0 {
		return
	}
	// Examining a record takes longer than updating it, but most records have the same fields as an earlier one.
	const maxOutlineBytes = 4 << 20
	checked, size := map[string]bool{}, 0
	var outline []byte
	for r := range f.records(ctx, f.within(f.query.Where)) {
		outline = appendOutline(outline[:0], r.Value)
		if checked[string(outline)] {
			continue
		}
		if f.checkTargetsIn(ctx, r, fresh) {
			return
		}
		// An invalid value may have the outline of a document, but has no fields.
		if size < maxOutlineBytes && json.Valid(r.Value) {
			checked[string(outline)] = true
			size += len(outline)
		}
	}
}

// appendOutline appends the brackets and member names of a JSON document. Documents with equal outlines have the same
// fields.
func appendOutline(dst, document []byte) []byte {
	var text []byte // the most recent string
	for i := 0; i < len(document); i++ {
		switch c := document[i]; c {
		case '"':
			start := i
			for i++; i < len(document) && document[i] != '"'; i++ {
				if document[i] == '\\' {
					i++
				}
			}
			text = document[start:min(i+1, len(document))]
		case ':':
			dst, text = append(dst, text...), nil
		case '[':
			dst = append(dst, c)
			if bytes.HasPrefix(bytes.TrimSpace(document[i+1:]), []byte("]")) { // an empty array has no path with [*]
				dst = append(dst, '0')
			}
		case ']', '{', '}':
			dst = append(dst, c)
		}
	}
	return dst
}

// checkTargetsIn reports whether one of the paths is unused, and is another spelling of a field of r.
func (f *filterCheck) checkTargetsIn(ctx context.Context, r expr.Row, paths []string) bool {
	known := pathsIn(r)
	for _, path := range paths {
		written, meant := respelling(arrayPosition.ReplaceAllString(path, "[*]"), f.c.Session.Table, known)
		// If the command uses both spellings, as a rename does, both are intended.
		if meant != "" && !slices.Contains(f.updated, meant) && !f.isInUse(ctx, written) {
			f.found = append(f.found, warn.MisspeltField.Newf(
				"no record has the field %s, but %s has %s; names must match exactly", written, nameOf(r), meant))
			return true
		}
	}
	return f.checkSourcesIn(ctx, r, known)
}

// respelling looks for a known path that equals the given path except for letter case, word separators, or the table's
// name in front. If there is none, it tries the path's parents, nearest first. It returns the path or parent as the
// user wrote it, and the known spelling. Both are empty if nothing matches, or if the user's spelling is known.
func respelling(path, table string, known []string) (written, meant string) {
	field, isQualified := strings.CutPrefix(path, table+".")
	if isQualified && slices.Contains(known, field) && !slices.Contains(known, table) {
		return path, field
	}
	for ; path != "" && !slices.Contains(known, path); path = path[:max(strings.LastIndexAny(path, ".["), 0)] {
		at := slices.IndexFunc(known, func(other string) bool { return sameField(path, other) })
		// removing the last component may have cut a quoted name in two
		if _, err := expr.ParsePaths(path); at >= 0 && err == nil {
			return path, known[at]
		}
	}
	return "", ""
}

// letters returns path in lower case with all punctuation removed.
func letters(path string) string { return strings.ToLower(punctuation.ReplaceAllString(path, "")) }

// sameField reports whether two paths differ only in case and word separators. It is false for id and _id, for user_id
// and user.id, for value and $value, and for names such as "+1" and "-1".
func sameField(a, b string) bool {
	a, b = strings.TrimPrefix(a, "$value["), strings.TrimPrefix(b, "$value[")
	return letters(a) == letters(b) && structure.ReplaceAllString(a, "$1") == structure.ReplaceAllString(b, "$1")
}

// isMisspelt reports whether the path is one slip away from a field of the records.
func isMisspelt(path string, records ...expr.Row) bool {
	return slices.ContainsFunc(pathsIn(records...), func(known string) bool { return isTypo(path, known) })
}

// isTypo reports whether two long names differ by a missing, added or swapped letter. Names that differ in their first
// or last letter, in a number or by a replaced letter, such as send_at and sent_at, are usually different fields.
func isTypo(a, b string) bool {
	const shortest = 5
	if max(len(a), len(b)) < shortest || strings.ContainsAny(a+b, "0123456789") || EditDistance(a, b) != 1 {
		return false
	}
	isSwap := slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
	return a[0] == b[0] && a[len(a)-1] == b[len(b)-1] && (len(a) != len(b) || isSwap)
}

// similarPath returns the known path that the user may have meant by an unknown one, or "".
func similarPath(path, table string, known []string) string {
	typed := letters(strings.TrimPrefix(strings.TrimPrefix(path, table+"."), "value."))
	if at := slices.IndexFunc(known, func(other string) bool { return letters(other) == typed }); at >= 0 {
		return known[at]
	}
	if near := Nearest([]string{path}, known); len(near) > 0 && !overlaps(near[:1], path) {
		return near[0]
	}
	return ""
}

// ExplainNoMatch prints a warning if the filter of q appears to misspell a field name. Call it after a command has
// found no records.
func (c *Run) ExplainNoMatch(ctx context.Context, q client.Query) {
	if c.continuesListing() || !c.Session.Printer.People() || q.Where == "" {
		return
	}
	f := c.newFilterCheck(q)
	f.brief = true
	sample := f.sample(ctx)
	if len(sample) == 0 {
		return
	}
	known := pathsIn(sample...)
	for _, term := range f.terms {
		path := arrayPosition.ReplaceAllString(term.Path, "[*]")
		at := slices.IndexFunc(known, func(other string) bool { return letters(other) == letters(path) })
		if at >= 0 && !term.Presence && !slices.Contains(known, path) && !f.isInUse(ctx, term.Path) {
			c.PrintWarnings(warn.FieldWithoutValues.Newf("found no record with the field %s; did you mean %s?",
				term.Path, known[at]))
			return
		}
	}
}
