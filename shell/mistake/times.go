package mistake

import (
	"iter"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// This file finds the comparisons that are made as text, although one side is a time.

func (c *check) bounds() {
	for i, t := range c.tests {
		for _, bound := range t.Comparisons {
			at, isTime := expr.ParseTime(bound.Text)
			isDate := isTime && !expr.IsTimestamp([]byte(bound.Text))
			if isDate && bound.Operator != "<" && bound.Operator != ">=" {
				c.midnights(i, bound.Text)
			}
			switch {
			case t.AsTime != nil:
				c.timelessKeys(i, bound.Text)
				if !isDate {
					c.keysInOtherZones(i, at)
				}
			case !isTime && !t.Timed && bound.Operator != "=" && bound.Text != "":
				c.textBound(i, bound.Text)
				c.partialTime(i, bound.Text)
			}
		}
	}
}

// selectedBy returns the records that are selected only because the ith test holds, and that also match the filter.
func (c *check) selectedBy(i int, also *expr.Filter) iter.Seq[expr.Row] {
	return c.selected(expr.All(also, expr.Not(c.replacing(i, expr.Not(nil)))))
}

// midnights finds a timestamp that is the same time as a date, but is compared as a longer and later text.
func (c *check) midnights(i int, date string) {
	f := c.tests[i].Fields[0]
	near := expr.Any(f.Is("begins_with", date+"T00:00"), f.Is("begins_with", date+" 00:00"))
	decides := expr.All(c.replacing(i, nil), expr.Not(c.replacing(i, expr.Not(nil))))
	for r := range c.search(c.scope(), near, decides) {
		for _, stored := range f.Texts(r) {
			if at, ok := expr.ParseTime(stored); ok && stored != date &&
				at.Format(time.DateTime+".999999999") == date+" 00:00:00" {
				c.report(warn.TimeFormat.Newf("as text, the date %q differs from the stored %q; write %[2]q",
					date, stored), f)
				return
			}
		}
	}
}

// timelessKeys finds a key that is no time, but is selected by its bytes, like 1893456000 below 2025-01-01.
func (c *check) timelessKeys(i int, bound string) {
	t := c.tests[i]
	f := t.Fields[0]
	for r := range c.selectedBy(i, expr.Not(f.IsTime())) {
		if key := f.Texts(r)[0]; !expr.IsTimeLike(key) {
			c.report(warn.TimeFormat.Newf("the bound %q selects the key %.60q, which is not a time; "+
				"to select only times, use the filter %s", bound, key, t.AsTime), f)
			return
		}
	}
}

// keysInOtherZones finds a key that is on the wrong side of a timestamp, because it is compared by its bytes.
func (c *check) keysInOtherZones(i int, bound time.Time) {
	t := c.tests[i]
	f, meant := t.Fields[0], c.replacing(i, t.AsTime)
	day := func(n int) string { return bound.UTC().AddDate(0, 0, n).Format(time.DateOnly) }
	near := expr.All(f.Is(">=", day(-1)), f.Is("<", day(2))) // no zone is a day away from UTC
	differs := expr.Any(expr.All(c.where, expr.Not(meant)), expr.All(meant, expr.Not(c.where)))
	if r, found := first(c.search(c.scope(), near, expr.All(f.IsTime(), differs))); found {
		c.report(warn.TimeFormat.Newf("the key %q is not written like the bound, and is compared as text; "+
			"write the bound like that key, or use the filter %s", f.Texts(r)[0], t.AsTime), f)
	}
}

// textBound finds a local date that is selected by the order of its text, and a time that is selected by a bound such
// as "now" or "2024-13-01".
func (c *check) textBound(i int, bound string) {
	f, isRough := c.tests[i].Fields[0], isRoughTime(bound)
	doubtful := expr.All(f.Is(">=", "0"), f.Is("<", ":"),
		expr.Any(f.Is("contains", "."), f.Is("contains", "/"), f.Is("contains", "-")))
	if isRough {
		doubtful = expr.All(doubtful, expr.Not(f.IsTime()))
	}
	for r := range c.selectedBy(i, doubtful) {
		for _, stored := range f.Texts(r) {
			switch _, isTime := expr.ParseTime(stored); {
			case isLocalDate(stored):
				c.report(warn.TimeFormat.Newf("%s holds local dates, such as %.60q, which do not sort as times; %s",
					f, stored, localAdvice(f)), f)
			case !isTime || isRough:
				continue
			case !c.exists(f.Is("=", bound)): // a field may hold words beside its times
				c.report(warn.TimeFormat.Newf("%q is not a time like the stored %q; write it in that format",
					bound, stored), f)
			}
			return
		}
	}
}

// partialTime finds a blank or a word among times that is selected by a bound such as "2025" or "2025-01".
func (c *check) partialTime(i int, bound string) {
	f := c.tests[i].Fields[0]
	if !f.InDocument() || !expr.IsTimeLike(bound) {
		return
	}
	for r := range c.selectedBy(i, expr.Not(f.IsTime())) {
		for _, stored := range f.Texts(r) {
			if expr.IsTimeLike(stored) {
				continue
			}
			if c.exists(f.IsTime()) {
				c.report(warn.TimeFormat.Newf("%q is compared as text, and selects %s, whose %s is %.60q; "+
					"write a whole date or timestamp, which selects only times", bound, nameOf(r), f, stored), f)
			}
			return
		}
	}
}

func localAdvice(f expr.Field) string {
	return "store " + f.String() + " in the form 2031-03-25, or test it with =, in or ends_with"
}

// isLocalDate reports whether text begins with a date whose year comes last.
func isLocalDate(text string) bool {
	date, _, _ := strings.Cut(text, " ")
	date = dateSeparators.Replace(strings.TrimSuffix(date, ","))
	return slices.ContainsFunc([]string{"2/1/2006", "1/2/2006"}, func(layout string) bool {
		_, err := time.Parse(layout, date)
		return err == nil
	})
}

var (
	dateSeparators = strings.NewReplacer(".", "/", "-", "/")
	// ISO 8601 allows hour 24 and leap seconds. Neither is a timestamp, but both sort correctly as text.
	endsOfDay = strings.NewReplacer("24:00:00", "23:59:59", "23:59:60", "23:59:59")
)

// isRoughTime reports whether a bound divides times sensibly as text. It must begin like a valid time, as 2031-03 does,
// or be a string such as ~ that sorts before or after all times.
func isRoughTime(bound string) bool {
	const model = "2000-01-01T00:00:00"
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	n := 0
	for n < min(len(bound), len(model)) &&
		(bound[n] == model[n] || (isDigit(bound[n]) && isDigit(model[n])) || (bound[n] == ' ' && model[n] == 'T')) {
		n++
	}
	if n < len(time.DateOnly) && strings.ContainsFunc(bound[n:], unicode.IsDigit) || n < len("2000") && n < len(bound) {
		isWord := strings.ContainsFunc(bound, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) })
		return !isWord || strings.Trim(bound, bound[:1]) == "" || (n == 0 && expr.IsTimeLike(bound))
	}
	_, isValid := expr.ParseTime(endsOfDay.Replace(bound[:n] + model[n:]))
	return isValid
}
