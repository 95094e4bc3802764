package mistake

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// This file finds tests that meet a missing field or another type. Under a negation, such a test selects every record.
// Otherwise it selects none.

// gaps finds the records that are selected only because a test has nothing to compare.
func (c *check) gaps() {
	// allowed holds, for each test, the records for which its result is known to be meant, or has been reported.
	allowed := make([]*expr.Filter, len(c.tests))
	for i, t := range c.tests {
		if !t.IfMissing || (!t.Computes && !slices.ContainsFunc(t.Fields, mayBeMissing)) {
			continue
		}
		required := []*expr.Filter{t.Comparable}
		for _, f := range t.Optional {
			if !c.mayLack(f) {
				required = append(required, f.Exists())
			}
		}
		allowed[i] = expr.Any(expr.All(required...), t.Empty)
	}
	// strict returns the filter in which the tests from the given position hold only where they are allowed to.
	strict := func(from int) *expr.Filter {
		return c.where.Replacing(func(i int, test *expr.Filter) *expr.Filter {
			if i < from {
				return test
			}
			return expr.All(test, allowed[i])
		})
	}
	for slices.ContainsFunc(allowed, func(f *expr.Filter) bool { return f != nil }) {
		r, found := first(c.selected(expr.Not(strict(0))))
		if !found {
			return
		}
		i := 0
		for !strict(i + 1).Match(r) {
			i++
		}
		f, alike := c.blame(c.tests[i], r)
		if !c.fills(c.tests[i], f, r) {
			c.report(c.explainGap(c.tests[i], f, r), f)
		}
		allowed[i] = expr.Any(allowed[i], alike)
	}
}

func mayBeMissing(f expr.Field) bool { return f.InDocument() || f.IsExpiry() || f.Equal(expr.Field{}) }

// mayLack reports whether a test such as "is null" can be meant for f. It is not if no record has the field, except in
// a backfill.
func (c *check) mayLack(f expr.Field) bool {
	return (c.writes(f) && !isMisspelt(f, c.sample()...)) || c.inUse(f)
}

// blame returns the field for which a test has no suitable value in r, and a filter for the records with the same gap.
func (c *check) blame(t expr.Test, r expr.Row) (_ expr.Field, alike *expr.Filter) {
	for _, f := range t.Fields {
		for _, gap := range []*expr.Filter{expr.Not(f.Exists()), f.IsNull()} {
			if (f.InDocument() || f.IsExpiry()) && gap.Match(r) && (!contains(t.Optional, f) || !c.mayLack(f)) {
				return f, gap
			}
		}
	}
	isNoNumber := func(f expr.Field) bool { return strings.IndexAny(valueOf(f, r), `"[{tf`) == 0 }
	f := t.Fields[max(slices.IndexFunc(t.Fields, isNoNumber), 0)]
	if !f.InDocument() || f.IsNull().Match(r) || !f.Exists().Match(r) {
		return f, nil
	}
	return f, expr.All(f.Exists(), expr.Not(f.IsNull()))
}

// valueOf returns the JSON of the first value of f, or "" if it is missing.
func valueOf(f expr.Field, r expr.Row) string { return append(f.In(r), "")[0] }

// fills reports whether the update is meant for a record in which a test has no suitable value. It is if it sets the
// missing or null field, or gives it the tested type.
func (c *check) fills(t expr.Test, f expr.Field, r expr.Row) bool {
	if !c.writes(f) {
		return false
	}
	result, _ := c.apply(r, false) // after a fault, every field is missing
	updated := r
	updated.Value = result.Value
	switch valueOf(f, r) {
	case "null":
		return true
	case "": // a field that no record has may be misspelt twice, unless it marks the records that have been changed
		return (!t.Holds.Match(updated) && !isMisspelt(f, r)) || c.inUse(f)
	}
	return t.Comparable.Match(updated)
}

func (c *check) explainGap(t expr.Test, f expr.Field, r expr.Row) warn.Warning {
	selects := "the filter selects " + nameOf(r) + " only because "
	suitable := t.Comparable.String()
	if t.Timed && !t.Computes {
		suitable = f.IsTime().String()
	} else if len(t.Comparable.Tests()) > 1 {
		suitable = "(" + suitable + ")"
	}
	switch stored := valueOf(f, r); {
	case stored == "":
	case t.Computes:
		return warn.MissingField.Newf("%sthe test has no result for its %s, which is %.60s; %s",
			selects, f, stored, c.toExclude(suitable))
	case stored == "null":
		return warn.TypeMismatch.Newf("%sits %s is null; %s", selects, f, c.toExclude(f.String()+" is not null"))
	case t.Timed:
		return warn.TypeMismatch.Newf("%sits %s is not a time: it is %.60s; %s",
			selects, f, stored, c.toExclude(suitable))
	default:
		return warn.TypeMismatch.Newf("%sits %s has another type: it is %.60s; %s, or %s",
			selects, f, stored, typeAdvice(t, f, stored), c.toExclude(suitable))
	}
	w := warn.MissingField.Newf("%sit has no field %s", selects, f)
	if c.inUse(f) {
		return w.WithAdvice(c.toExclude(f.Exists().String()))
	}
	if meant, ok := c.similar(f, append(slices.Clone(c.sample()), r)); ok {
		return w.WithAdvice("did you mean " + meant.String() + "?")
	}
	return w.WithAdvice("no record has that field, so check its spelling")
}

func typeAdvice(t expr.Test, f expr.Field, stored string) string {
	switch {
	case stored[0] == '[' && !f.IsMultivalued():
		return "write " + f.String() + "[*] to test the elements"
	case t.Timed && strings.ContainsAny(stored[:1], "-0123456789"):
		return "write to_timestamp(" + f.String() + ") if it counts seconds since 1970"
	case t.Timed || t.Computes:
		return "convert the stored values first"
	case stored[0] == '"' && expr.IsTimeLike(strings.Trim(stored, `"`)) && strings.Contains(stored, "-"):
		return "compare it with a time in quotes, or write epoch(" + f.String() + ") for its seconds since 1970"
	case stored[0] == '"' && t.Ranges:
		return "write to_number(" + f.String() + "), because strings do not sort as numbers"
	case stored[0] == '"':
		return "put the value in the filter in quotes"
	}
	return "write the value in the filter with that type"
}

// types finds the tests that cannot hold, because their field is stored only with another type, or as local dates.
func (c *check) types() {
	tests := slices.Clone(c.tests)
	for _, a := range c.actions {
		tests = append(tests, a.Tests...)
	}
	for _, t := range tests {
		// A conversion that has finished has left only the new type.
		if t.IfMissing || t.Comparable == nil || !slices.ContainsFunc(t.Fields, expr.Field.InDocument) ||
			(!c.brief && slices.ContainsFunc(t.Fields, c.writes) && c.converts(t)) {
			continue
		}
		suitable := []*expr.Filter{t.Comparable}
		for _, other := range tests { // zip = 1 or zip = "1" provides for both types
			if other.Holds != t.Holds && other.Comparable != nil && !other.IfMissing && !t.Timed &&
				slices.EqualFunc(other.Fields, t.Fields, expr.Field.Equal) {
				suitable = append(suitable, other.Comparable)
			}
		}
		var filled []*expr.Filter
		for _, f := range t.Fields {
			if f.InDocument() {
				filled = append(filled, f.Exists(), expr.Not(f.IsNull()), expr.Not(f.Is("=", "")))
			}
		}
		r, found := c.anywhere(expr.All(filled...))
		if !found || c.exists(expr.Any(suitable...)) {
			continue
		}
		f, _ := c.blame(t, r)
		stored, only := valueOf(f, r), "only"
		if c.brief {
			only = "in the first records only"
		}
		if t.Timed && slices.ContainsFunc(f.Texts(r), isLocalDate) {
			c.report(warn.TimeFormat.Newf("%s is stored %s as local dates, such as %.60s, which are not times; %s",
				f, only, stored, localAdvice(f)), f)
			continue
		}
		c.report(warn.TypeMismatch.Newf("the test %s matches nothing, because %s is stored %s with another type, "+
			"such as %.60s; %s", t.Holds, f, only, stored, typeAdvice(t, f, stored)), f)
	}
}

// converts reports whether the update stores a value that the test cannot compare, as in set id = "7" where id = 7.
func (c *check) converts(t expr.Test) bool {
	result, fault := c.apply(expr.Row{Value: []byte("{}")}, false)
	return fault != expr.NoFault || !t.Comparable.Match(expr.Row{Value: result.Value})
}

// noMatch explains an empty result from the sample.
func (c *check) noMatch() {
	c.types()
	for _, t := range c.tests {
		for _, f := range t.Fields {
			if contains(t.Optional, f) || c.inUse(f) || len(c.sample()) == 0 {
				continue
			}
			if meant, ok := c.similar(f, c.sample()); ok {
				c.report(warn.FieldWithoutValues.Newf("found no record with the field %s; did you mean %s?",
					f, meant), f)
			}
		}
	}
}
