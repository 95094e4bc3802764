package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Keys and plain dates are compared bytewise. If such a bound is written in a different format from the stored times,
// the comparison divides the records at the wrong point in time.

var (
	isoTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d(?:([T ])\d\d:\d\d(:\d\d)?(?:\.(\d{1,9}))?(Z|[+-]\d\d(?::?\d\d)?)?)?$`)
	// roughBound matches bounds that are not full dates but are reasonable for a time field: a year, a month,
	// or a string such as ~ that sorts before or after all times.
	roughBound = regexp.MustCompile(`^(\d{4}(-[01]?$|-\d\d|[^-/.\d])|(\d{1,4}|0+|9+|\pL|[zZ]+|[^\pL\pN]*)$)`)
	// endOfPeriod matches hour 24 and leap seconds. ISO 8601 allows both, and they sort correctly as text.
	endOfPeriod = regexp.MustCompile(`[T ](24:00(:00)?|23:59:60)([^:]|$)`)
)

// isTimeless reports whether a bound makes no sense for stored times.
func isTimeless(bound string) bool {
	isInvalid := isoTime.MatchString(bound) && !IsTime(endOfPeriod.ReplaceAllString(bound, "T00:00:00$3"))
	return isInvalid || !roughBound.MatchString(bound)
}

// spelledTime is a time together with the format in which it was written. A time without a zone is treated as
// UTC.
type spelledTime struct {
	time.Time
	layout, zone string
}

func parseSpelledTime(text string) (t spelledTime, ok bool) {
	parts := isoTime.FindStringSubmatch(text)
	if parts == nil {
		return t, false
	}
	t.layout, t.zone = time.DateOnly, parts[4]
	if separator := parts[1]; separator != "" {
		t.layout += separator + "15:04"
	}
	if seconds := parts[2]; seconds != "" {
		t.layout += ":05"
	}
	if decimals := parts[3]; decimals != "" {
		t.layout += "." + strings.Repeat("0", len(decimals))
	}
	for _, zone := range []string{"Z", "-07", "-0700", "-07:00"} {
		if len(zone) == len(t.zone) {
			t.layout += zone
		}
	}
	var err error
	t.Time, err = time.ParseInLocation(t.layout, text, time.UTC)
	return t, err == nil
}

// ParseTime parses an ISO 8601 date or time. Without a zone, it is in UTC.
func ParseTime(text string) (_ time.Time, ok bool) {
	t, ok := parseSpelledTime(text)
	return t.Time, ok
}

// IsTime reports whether text is an ISO 8601 date or time.
func IsTime(text string) bool {
	_, ok := parseSpelledTime(text)
	return ok
}

// boundFor returns the instant that a bound denotes for the stored time t. A bound without a zone is in t's zone.
func (t spelledTime) boundFor(text string) (time.Time, bool) {
	bound, ok := parseSpelledTime(text)
	if ok && bound.zone == "" {
		bound.Time, _ = time.ParseInLocation(bound.layout, text, t.Location()) // the text has been parsed above
	}
	return bound.In(t.Location()), ok
}

// passes evaluates a term for a stored string, and compares instants where both sides are times.
func passes(stored string, term expr.Term) bool {
	t, isTime := parseSpelledTime(stored)
	holds := func(c expr.Comparison) bool {
		order := strings.Compare(stored, c.Text)
		if bound, ok := t.boundFor(c.Text); ok && isTime {
			order = t.Compare(bound)
		}
		return strings.Contains(c.Operator, [...]string{"<", "=", ">"}[order+1])
	}
	if term.Comparisons[0].Operator == "=" {
		return slices.ContainsFunc(term.Comparisons, holds)
	}
	return !slices.ContainsFunc(term.Comparisons, func(c expr.Comparison) bool { return !holds(c) })
}

// textsAt returns the strings at a path of the row.
func textsAt(r expr.Row, path string) (texts []string) {
	if path == "$value" {
		return []string{string(r.Value)}
	}
	parsed, _ := expr.ParsePaths(path) // the path comes from a parsed filter, so it is valid
	var document expr.Document
	document.Reset(r)
	document.Each(parsed, 0, func(v expr.Value) bool {
		var text *string
		if json.Unmarshal(v.JSON(), &text) == nil && text != nil {
			texts = append(texts, *text)
		}
		return true
	})
	return texts
}

// zoneSpan exceeds the difference between any two time zones. Further from a bound, texts and instants have the same
// order.
const zoneSpan = 27 * time.Hour

// checkTimes looks for a record that the filter would treat differently if it compared instants.
func (f *filterCheck) checkTimes(ctx context.Context) {
	comparesInstants := f.where.Timed()
	for i, term := range f.terms {
		isKey := term.Path == "$hash_key" || term.Path == "$sort_key"
		for _, c := range term.Comparisons {
			bound, isTime := parseSpelledTime(c.Text)
			// A date sorts just before the times of its day.
			isExact := bound.layout == time.DateOnly && (c.Operator == "<" || c.Operator == ">=")
			near := timesNear
			if comparesInstants && !isKey && bound.layout != time.DateOnly {
				near = datesNear
			}
			if isTime && !isExact && !f.checkBound(ctx, i, bound, near(term.Path, bound.Time)) {
				return
			}
		}
	}
}

// timesNear returns a filter for the timestamps and plain dates whose text may be on the wrong side of a bound.
func timesNear(path string, bound time.Time) string {
	return fmt.Sprintf(`%s between %q and "%s~"`, path,
		bound.Add(-zoneSpan).Format(time.DateOnly), bound.Add(zoneSpan).Format(time.DateOnly))
}

// datesNear is like timesNear, but selects only plain dates.
func datesNear(path string, bound time.Time) string {
	return fmt.Sprintf(`%s in (%q, %q, %q)`, path, bound.AddDate(0, 0, -1).Format(time.DateOnly),
		bound.Format(time.DateOnly), bound.AddDate(0, 0, 1).Format(time.DateOnly))
}

// checkBound tests a bound of the term with the given position on the records that the filter near selects. It returns
// false if the checked filter treats one of them wrongly.
func (f *filterCheck) checkBound(ctx context.Context, position int, bound spelledTime, near string) bool {
	term, written := f.terms[position], bound.Format(bound.layout)
	q := f.within(near)
	q.Index = "" // an index need not suit this filter
	for r := range f.records(ctx, q) {
		stored := textsAt(r, term.Path)
		holds := slices.ContainsFunc(stored, func(text string) bool { return passes(text, term) }) != term.Negated
		isMeant := f.where.MatchWith(r, func(o expr.Outcome) bool {
			if o.Term == position {
				return holds
			}
			return o.Holds
		})
		at := slices.IndexFunc(stored, IsTime)
		if at < 0 || isMeant == f.where.Match(r) {
			continue
		}
		t, _ := parseSpelledTime(stored[at])
		instant, _ := t.boundFor(written)
		advice := "write the bound in that format"
		if same, _ := t.boundFor(instant.Format(t.layout)); same.Equal(instant) {
			advice = fmt.Sprintf("write %q", instant.Format(t.layout))
		}
		f.found = append(f.found, warn.TimeFormat.Newf("times are compared as strings, so %q gives the wrong result "+
			"for the stored %q", written, stored[at]).WithAdvice(advice))
		return false
	}
	return true
}

// checkTimelessBounds looks for a stored time that is selected through a bound such as "now", "3/2/2024" or
// "2024-13-01".
func (f *filterCheck) checkTimelessBounds(ctx context.Context) {
	for i, term := range f.terms {
		at := slices.IndexFunc(term.Comparisons, func(c expr.Comparison) bool {
			return c.Operator != "=" && isTimeless(c.Text)
		})
		if at < 0 {
			continue
		}
		bound := term.Comparisons[at].Text
		for r := range f.selected(ctx, term.Path+` between "1000-" and "9999."`) {
			stored := textsAt(r, term.Path)
			first := slices.IndexFunc(stored, IsTime)
			if first < 0 || f.where.MatchWith(r, func(o expr.Outcome) bool { return o.Holds && o.Term != i }) {
				continue
			}
			// The field may hold words, such as "never", beside its times.
			equal, err := expr.ParseFilter(term.Path+" = ?", bound)
			if err != nil || !f.anyRecord(ctx, equal.String()) {
				w := warn.TimeFormat.Newf("%q is not a time like the stored %q; write it in that format", bound, stored[first])
				if isoTime.MatchString(bound) {
					w = warn.TimeFormat.Newf("%q is not a valid time, but is compared with the stored %q", bound, stored[first])
				}
				f.found = append(f.found, w)
			}
			break
		}
	}
}
