package cli

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/warn"
)

// Times are stored as strings and compared bytewise. If a bound is written in a different format from the
// stored times, the comparison therefore divides the records at the wrong point in time.

var (
	isoTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d(?:([T ])\d\d:\d\d(:\d\d)?(?:\.(\d{1,9}))?(Z|[+-]\d\d(?::?\d\d)?)?)?$`)
	isoDate = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	// anyDate also matches 3/2/24, 20240302, 2 Mar 2024 and March 2, 2024.
	anyDate = regexp.MustCompile(`^(\d{1,4}[-/.]\d\d?[-/.]\d{1,4}|(19|20)\d{6}|` +
		`\d\d?[-. ]+\pL{3,9}[-., ]+\d{2,4}|\pL{3,9}\.? \d\d?,? \d{4})([T ]\d\d?:\d\d|$)`)
	// roughBound matches bounds that are not full dates but are reasonable for a time field: a year, a month,
	// or a string such as ~ that sorts before or after all times.
	roughBound = regexp.MustCompile(`^(\d{4}(-[01]?$|-\d\d|[^-/.\d])|(\d{1,4}|0+|9+|\pL|[zZ]+|[^\pL\pN]*)$)`)
)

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

// respell rewrites a comparison with a time so that it uses the format and time zone of t, which is a stored
// time. Times are compared as strings, so the formats must agree. The boolean is false if the comparison cannot
// be rewritten.
func (t spelledTime) respell(written expr.Comparison) (right expr.Comparison, ok bool) {
	bound, ok := parseSpelledTime(written.Text)
	if !ok {
		return right, false
	}
	if bound.zone != "" { // a bound without a zone is interpreted in the records' zone
		bound.Time = bound.In(t.Location())
	} else {
		// the text was already parsed successfully above
		bound.Time, _ = time.ParseInLocation(bound.layout, written.Text, t.Location())
	}
	right = expr.Comparison{Operator: written.Operator, Text: bound.Format(t.layout)}
	// the stored times have lower precision than the bound
	if cut, _ := parseSpelledTime(right.Text); !cut.Equal(bound.Time) {
		right.Operator = map[string]string{"<": "<=", "<=": "<=", ">": ">", ">=": ">"}[written.Operator]
	}
	return right, right.Operator != ""
}

// times looks for times in the filter whose format differs from the format of the stored times.
func (f *filterCheck) times(ctx context.Context) {
	for _, term := range f.terms() {
		dates := slices.DeleteFunc(term.Comparisons, func(c expr.Comparison) bool { return !anyDate.MatchString(c.Text) })
		if len(dates) == 0 {
			continue
		}
		if stored, ok := f.storedSpelling(ctx, term.Path); ok {
			for _, written := range dates {
				f.checkTime(ctx, term, written, stored)
			}
		}
	}
}

// timelessBounds looks for bounds that are not times, such as "now" or "30d", on a field that contains times.
func (f *filterCheck) timelessBounds(ctx context.Context) {
	isNoTime := func(text string) bool { return !isoDate.MatchString(text) }
	for _, term := range f.terms() {
		for _, bound := range term.Comparisons {
			if bound.Operator == "=" || anyDate.MatchString(bound.Text) || roughBound.MatchString(bound.Text) {
				continue
			}
			stored := f.textsAt(ctx, term.Path)
			if len(stored) == 0 || slices.ContainsFunc(stored, isNoTime) {
				continue
			}
			// Block the change only if the filter matches a stored time. The bound may be meant for other strings
			// in the same field, such as keys of another kind.
			selectsTime := fmt.Sprintf(`(%s) and %s and begins_with(%s, %q)`,
				f.query.Where, testOf(term.Path, bound, term.Negated), term.Path, stored[0][:len("2031-")])
			f.note(doubt{
				cause: warn.NotATime.With(bound.Text, stored[0]),
				fix:   "write it in the same format",
				stops: len(f.search(ctx, selectsTime, 1)) > 0,
			})
		}
	}
}

// textsAt returns a sample of the non-empty string values at path.
func (f *filterCheck) textsAt(ctx context.Context, path string) (texts []string) {
	for _, value := range f.valuesAt(ctx, path, "exists("+path+") and size("+path+") > 0") {
		if text, ok := value.(string); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

// storedSpelling returns one of the times stored at path. It returns false unless all sampled times have the
// same format and zone.
func (f *filterCheck) storedSpelling(ctx context.Context, path string) (spelledTime, bool) {
	var times []spelledTime
	for _, text := range f.textsAt(ctx, path) {
		if t, ok := parseSpelledTime(text); ok {
			times = append(times, t)
		}
	}
	times = slices.CompactFunc(times, func(a, b spelledTime) bool { return a.layout == b.layout && a.zone == b.zone })
	if len(times) != 1 {
		return spelledTime{}, false
	}
	return times[0], true
}

func (f *filterCheck) checkTime(ctx context.Context, term expr.Term, written expr.Comparison, stored spelledTime) {
	right, ok := stored.respell(written)
	// A prefix, such as a date without a time of day, sorts just before the first time that starts with it.
	cutsBelow := written.Operator == "<" || written.Operator == ">="
	if right == written || (cutsBelow && strings.HasPrefix(right.Text, written.Text)) {
		return
	}
	d := doubt{
		cause: warn.TimeFormat.With(written.Text, stored.Format(stored.layout)),
		fix:   "write it in the same format",
	}
	// a wrong equality test can only match too few records
	mayStop := f.changes && (written.Operator != "=" || term.Negated)
	switch {
	case ok:
		d.fix = "write " + testOf(term.Path, right, term.Negated)
		d.stops = mayStop && f.selectsWrongly(ctx, term, written, right)
	// not an ISO date, so it sorts at an arbitrary position among the stored times
	case !isoDate.MatchString(written.Text):
		d.stops = mayStop
	}
	f.note(d)
}

// selectsWrongly searches for a record that matches the filter only because a time in the filter has the wrong
// format, and reports whether it found one. It takes the comparison as the user wrote it, and the corrected
// comparison.
//
// If the two times differ only after the seconds, a record counts as a wrong match only if its time equals the
// corrected time. Any other wrong match is then off by less than a second, which is acceptable for a script that
// deletes old records.
func (f *filterCheck) selectsWrongly(ctx context.Context, term expr.Term, written, right expr.Comparison) bool {
	tests := []string{
		"(" + f.query.Where + ")", testOf(term.Path, written, term.Negated), testOf(term.Path, right, !term.Negated),
	}
	const seconds = len(time.DateTime)
	if len(right.Text) >= seconds && strings.HasPrefix(written.Text, right.Text[:seconds]) {
		tests = append(tests, testOf(term.Path, expr.Comparison{Operator: "=", Text: right.Text}, false))
	}
	return len(f.search(ctx, strings.Join(tests, " and "), 1)) > 0
}

func testOf(path string, c expr.Comparison, negated bool) string {
	test := fmt.Sprintf("%s %s %q", path, c.Operator, c.Text)
	if negated {
		return "not " + test
	}
	return test
}
