// Package timemodel is a model of how expressions treat times, written with package time. It also generates values and
// filters for tests that compare Arion with the model.
package timemodel

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var timestamp = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d)(?:(:\d\d)([.,]\d+)?)?` +
	`(?: ?(?:Z|z|UTC|([+-](?:[01]\d|2[0-3]))(?::?([0-5]\d))?))?$`)

// Parse returns the instant of a timestamp.
func Parse(text string) (time.Time, bool) {
	m := timestamp.FindStringSubmatch(text)
	if m == nil || len(text) > 64 {
		return time.Time{}, false
	}
	standard := m[1] + "T" + m[2] + cmp.Or(m[3], ":00") + m[4] + cmp.Or(m[5], "+00") + ":" + cmp.Or(m[6], "00")
	t, err := time.Parse(time.RFC3339, standard)
	t = t.UTC()
	return t, err == nil && t.Year() >= 0 && t.Year() <= 9999
}

// Bucket returns the result of time(value, unit), or of time(value) if the unit is empty.
func Bucket(value any, unit string) (string, bool) {
	text, _ := value.(string)
	if text == "never" {
		return "infinity", true
	}
	t, ok := Parse(text)
	if !ok {
		t, ok = Parse(text + "T00:00")
	}
	if !ok {
		return "", false
	}
	year, month, day := t.Date()
	switch unit {
	case "second", "minute", "hour":
		t = t.Truncate(map[string]time.Duration{"second": time.Second, "minute": time.Minute, "hour": time.Hour}[unit])
	case "day":
		t = time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	case "week":
		t = time.Date(year, month, day-(int(t.Weekday())+6)%7, 0, 0, 0, 0, time.UTC)
	case "month":
		t = time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
	case "quarter":
		t = time.Date(year, month-(month-1)%3, 1, 0, 0, 0, 0, time.UTC)
	case "year":
		t = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return t.Format(canonical), true
}

const canonical = "2006-01-02T15:04:05.000000000Z"

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// Spell writes t in a random form and zone. Some forms omit the seconds or their decimals.
func Spell(random *rand.Rand, t time.Time) string {
	layout := time.DateOnly + pick(random, "T", "T", " ", "t") + "15:04" +
		pick(random, "", ":05", ":05.999999999", ":05.000", ":05,000000")
	if random.IntN(2) == 0 {
		return t.UTC().Format(layout) + pick(random, "", "Z", "z", " UTC", "+00:00", "-00")
	}
	zone := time.FixedZone("", 60*pick(random, 120, -300, 345, 23*60+59, -23*60-59))
	return t.In(zone).Format(layout + pick(random, "-07:00", "-0700", " -07:00"))
}

// Generator produces the values of one field, and tests on them. Their times are close together, so that many of them
// are equal or differ only in decimals.
type Generator struct {
	random *rand.Rand
	// Separator is "T" or " " if all timestamps among the values are in UTC and have seconds, and otherwise empty.
	Separator string
	// Others allows values that are not timestamps.
	Others bool
}

// NewGenerator returns a Generator with random settings.
func NewGenerator(random *rand.Rand) *Generator {
	return &Generator{random: random, Separator: pick(random, "", "", "T", " "), Others: random.IntN(2) == 0}
}

func (g *Generator) instant() time.Time {
	step := pick(g.random, 250*time.Millisecond, time.Second, 20*time.Minute, 11*time.Hour)
	return time.Date(2032, 3, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(g.random.IntN(11)-5) * step)
}

// Value returns a string, or sometimes an int or nil.
func (g *Generator) Value() any {
	isOther := g.Others && g.random.IntN(6) == 0
	switch {
	case isOther && g.Separator != "":
		return pick[any](g.random, "never", "", "n\x00", 7, nil)
	case isOther:
		return pick[any](g.random, "never", 7, nil, "2032-02-30T10:00", "2032\x00", g.instant().Format(time.DateOnly))
	case g.Separator == "":
		return Spell(g.random, g.instant())
	}
	decimals, zone := pick(g.random, ".999", ".000000"), pick(g.random, "Z", "", "+00:00")
	return g.instant().Format(time.DateOnly+g.Separator+time.TimeOnly+decimals) + zone
}

// Test is a filter on one field.
type Test struct {
	// Operator is a comparison with Constants, or "and", "or" or "not" of Parts.
	Operator  string
	Constants []string
	Parts     []Test
}

// Test returns a comparison, or a combination of several.
func (g *Generator) Test() Test {
	switch operator := pick(g.random, "and", "and", "or", "not", "", "", "", ""); operator {
	case "and", "or":
		return Test{Operator: operator, Parts: []Test{g.Comparison(), g.Test()}}
	case "not":
		return Test{Operator: operator, Parts: []Test{g.Test()}}
	}
	return g.Comparison()
}

// Comparison returns a single test, most often with timestamps.
func (g *Generator) Comparison() Test {
	t := Test{Operator: pick(g.random, "=", "<", "<=", ">", ">=", "in", "between")}
	for range cmp.Or(map[string]int{"in": 3, "between": 2}[t.Operator], 1) {
		constant := Spell(g.random, g.instant())
		if g.random.IntN(8) == 0 {
			constant = pick(g.random, "never", "2032-03", g.instant().Format(time.DateOnly))
		}
		t.Constants = append(t.Constants, constant)
	}
	return t
}

// Text returns the test as a filter on the given path.
func (t Test) Text(path string) string {
	switch t.Operator {
	case "not":
		return fmt.Sprintf("not (%s)", t.Parts[0].Text(path))
	case "and", "or":
		return fmt.Sprintf("(%s) %s (%s)", t.Parts[0].Text(path), t.Operator, t.Parts[1].Text(path))
	case "between":
		return fmt.Sprintf("%s between %q and %q", path, t.Constants[0], t.Constants[1])
	case "in":
		return fmt.Sprintf(`%s in ("%s")`, path, strings.Join(t.Constants, `", "`))
	}
	return path + " " + t.Operator + " " + strconv.Quote(t.Constants[0])
}

// Rules says how a test compares strings.
type Rules int

// The rules.
const (
	AsText Rules = iota // below release.Times
	Former              // below release.Terms: only two timestamps are compared as instants
	Current
)

var timeLike = regexp.MustCompile(`^(\d{4}($|-(0[1-9]|1[0-2])($|\D))|(?i:never|-?infinity)$)`)

// Holds reports whether a value of the Generator satisfies the test.
func (t Test) Holds(value any, rules Rules) bool {
	switch t.Operator {
	case "not":
		return !t.Parts[0].Holds(value, rules)
	case "and":
		return t.Parts[0].Holds(value, rules) && t.Parts[1].Holds(value, rules)
	case "or":
		return t.Parts[0].Holds(value, rules) || t.Parts[1].Holds(value, rules)
	}
	text, isText := value.(string)
	order := func(i int) int {
		a, isTime := Parse(text)
		if !isTime && rules == Current {
			a, isTime = Parse(text + "T00:00")
		}
		switch b, isBound := Parse(t.Constants[i]); {
		case isBound && isTime && rules != AsText:
			return a.Compare(b)
		case isBound && rules == Current:
			return strings.Compare(text, b.Format(canonical))
		}
		return strings.Compare(text, t.Constants[i])
	}
	hasTime := slices.ContainsFunc(t.Constants, func(c string) bool {
		_, ok := Bucket(c, "")
		return ok && c != "never"
	})
	switch {
	case !isText:
		return false
	case t.Operator == "in":
		return order(0) == 0 || order(1) == 0 || order(2) == 0
	case rules == Current && hasTime && !timeLike.MatchString(text):
		return false
	case t.Operator == "between":
		return order(0) >= 0 && order(1) <= 0
	}
	return strings.Contains(t.Operator, [...]string{"<", "=", ">"}[order(0)+1])
}
