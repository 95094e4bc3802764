package mistake

import (
	"slices"
	"strings"
	"unicode"

	"github.com/hbollon/go-edlib"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// This file finds fields whose names are written wrongly.

// prefixes finds a tested field that has the table's name in front, as SQL allows.
func (c *check) prefixes() {
	for _, t := range c.tests {
		for _, f := range t.Fields {
			if meant, ok := f.Below(c.Table.Name()); ok && !t.IfMissing && c.inUse(meant) &&
				!c.inUse(c.tableAsField()) {
				c.report(warn.MisspeltField.Newf("no record has the field %s; write %s, without the table's name",
					f, meant), f)
			}
		}
	}
}

func (c *check) tableAsField() expr.Field { return expr.Field{}.Member(c.Table.Name()) }

// quotedNames finds comparisons such as SQL's "ship" <> "bill", where the right side names a field but is a string.
func (c *check) quotedNames() {
	for _, q := range c.Quoted {
		named, intended := expr.Field{}.Member(q.Text), q.Left.Is("=", q.Text)
		// In status = "paid", the word is a string, since such a name would need no quotes. It is doubtful only if it
		// is assigned to a field that holds no strings.
		if q.Usual && named.String() == strings.ToLower(q.Text) {
			if !q.Assigned || !c.selects(q.Left) {
				continue
			}
			intended = expr.Any(q.Left.Is(">=", ""), q.Left.IsNull())
		}
		if c.selects(named) && !c.exists(intended) {
			c.report(warn.FieldAsString.Newf("%q is read as a string, but is also the name of a field; "+
				"put a string in single quotes, or write $value[%[1]q] for the field", q.Text), named)
		}
	}
}

// selects reports whether a selected record has the field.
func (c *check) selects(f expr.Field) bool {
	_, found := first(c.selected(f.Exists()))
	return found
}

// spellings finds an update such as "set Total = 0", which would add a field and leave the field total unchanged.
func (c *check) spellings() {
	var named []expr.Field
	for _, a := range c.actions {
		named = append(append(named, a.Target), slices.DeleteFunc(slices.Clone(a.Sources), a.Target.Overlaps)...)
	}
	fresh := slices.DeleteFunc(slices.Clone(named), func(f expr.Field) bool { return !f.InDocument() || c.selects(f) })
	if len(fresh) == 0 {
		return
	}
	for r := range c.selected(nil) {
		fresh = slices.DeleteFunc(fresh, func(f expr.Field) bool {
			written, meant, found := c.respelling(f, r)
			// A statement that uses both spellings, as a migration does, means both.
			if found && !slices.ContainsFunc(named, meant.Overlaps) && !c.inUse(written) {
				c.report(warn.MisspeltField.Newf("no record has the field %s, but %s has %s; names must match exactly",
					written, nameOf(r), meant), written)
			}
			return found
		})
		if len(fresh) == 0 {
			return
		}
	}
}

// respelling looks in r for a field that differs from f, or from a parent of f, only in letter case, word separators,
// or the table's name in front. It returns both spellings.
func (c *check) respelling(f expr.Field, r expr.Row) (written, meant expr.Field, found bool) {
	if meant, ok := f.Below(c.Table.Name()); ok && meant.Exists().Match(r) && !c.tableAsField().Exists().Match(r) {
		return f, meant, true
	}
	for f.InDocument() {
		parent, name := f.Parent()
		members := parent.Members(r)
		if slices.Contains(members, name) {
			break
		}
		if i := slices.IndexFunc(members, func(other string) bool { return sameWords(name, other) }); i >= 0 {
			return f, parent.Member(members[i]), true
		}
		f = parent
	}
	return f, f, false
}

// lostSources finds a copy, a rename or a default that does nothing, because no record has its source.
func (c *check) lostSources() {
	for _, a := range c.actions {
		for _, source := range a.Sources {
			if source.Equal(a.Target) || !source.InDocument() || c.selects(source) {
				continue
			}
			isOptional, isMoved := contains(a.Optional, source), c.writes(source)
			var unfinished *expr.Filter
			if isMoved && !isOptional {
				unfinished = expr.Not(a.Target.Exists())
			}
			r, found := first(c.selected(unfinished))
			if !found {
				continue
			}
			meant, isNear := c.similar(source, []expr.Row{r})
			_, fault := c.apply(r, false)
			switch {
			case isOptional && !isMisspelt(source, r):
			case !isNear && (fault != expr.NoFault || c.only != nil): // see failures; one record is worth no scan
			case c.inUse(source):
			// A rename that has finished leaves its target and no source.
			case isMoved && !isOptional && c.inUse(a.Target) && (!isNear || !c.isTested(meant)):
			case isNear:
				c.report(warn.MisspeltField.Newf("no record has the field %s, from which %s is set; did you mean %s?",
					source, a.Target, meant), source)
			default:
				c.report(warn.MisspeltField.Newf("no record has the field %s, so %s is not set; check its spelling",
					source, a.Target), source)
			}
		}
	}
}

func (c *check) isTested(f expr.Field) bool {
	return slices.ContainsFunc(c.tests, func(t expr.Test) bool { return contains(t.Fields, f) })
}

// similar returns the field of the records that the user may have meant by f.
func (c *check) similar(f expr.Field, records []expr.Row) (_ expr.Field, found bool) {
	known := slices.DeleteFunc(expr.FieldsIn(records...), func(g expr.Field) bool {
		return g.InDocument() && g.Overlaps(f)
	})
	f, _ = f.Below(c.Table.Name())
	f, _ = f.Below("value")
	typed := letters(f)
	for _, isMeant := range []func(string) bool{
		func(name string) bool { return name == typed },
		func(name string) bool { return max(len(name), len(typed)) > 3 && isSlip(name, typed) },
	} {
		if i := slices.IndexFunc(known, func(g expr.Field) bool { return isMeant(letters(g)) }); i >= 0 {
			return known[i], true
		}
	}
	return f, false
}

// letters returns the letters and digits of a field's names, in lower case.
func letters(f expr.Field) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimPrefix(f.String(), "$value["))
}

// sameWords reports whether two names differ only in case and in the separators between their words. It is false for id
// and _id, and for names such as "+1" and "-1".
func sameWords(a, b string) bool {
	joined := func(name string) string {
		if len(name) < 3 {
			return name
		}
		return name[:1] + separators.Replace(name[1:len(name)-1]) + name[len(name)-1:]
	}
	return a != "" && strings.EqualFold(joined(a), joined(b))
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

// isSlip reports whether two names differ by one keystroke, and not just in a number.
func isSlip(a, b string) bool {
	const digits = "0123456789"
	return strings.TrimRight(a, digits) != strings.TrimRight(b, digits) &&
		edlib.OSADamerauLevenshteinDistance(a, b) == 1
}

// isMisspelt reports whether f differs from a long name in the records by a missing, added or swapped letter. Names
// that differ in their first or last letter, or by a replaced one, such as send_at and sent_at, are usually different
// fields.
func isMisspelt(f expr.Field, records ...expr.Row) bool {
	const shortest = 5
	sorted := func(name string) []byte { return slices.Sorted(slices.Values([]byte(name))) }
	return slices.ContainsFunc(expr.FieldsIn(records...), func(known expr.Field) bool {
		a, b := f.String(), known.String()
		return max(len(a), len(b)) >= shortest && a[0] == b[0] && a[len(a)-1] == b[len(b)-1] && isSlip(a, b) &&
			!strings.ContainsAny(a+b, "0123456789") && (len(a) != len(b) || slices.Equal(sorted(a), sorted(b)))
	})
}

// Unseen lists the fields of a result's columns and order that none of its records has had so far.
type Unseen []expr.Field

// After removes the fields that occur in the records.
func (u Unseen) After(records []client.Match) Unseen {
	return slices.DeleteFunc(u, func(f expr.Field) bool {
		exists := f.Exists()
		return !f.InDocument() || slices.ContainsFunc(records, func(m client.Match) bool {
			return exists.Match(expr.Row{Value: m.Value})
		})
	})
}

// NoValues returns the warnings for columns without any value. $expires cannot be misspelt, so it gets none.
func NoValues(columns []string) (found []warn.Warning) {
	for _, column := range columns {
		if !strings.Contains(column, expr.ExpiresPath) {
			found = append(found, warn.FieldWithoutValues.New("no row has a value for "+column+
				`; check its spelling and case, and write a name with dots as $value["a.b"]`))
		}
	}
	return found
}
