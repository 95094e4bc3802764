package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// isNever reports whether text is one of the values that other stores use for "does not expire".
func isNever(text string) bool {
	switch strings.ToLower(text) {
	case "0", "-1", "never", "none", "null", "infinite", "infinity", "0000-00-00", "0000-00-00 00:00:00":
		return true
	}
	return false
}

var (
	// clock matches the time of day and the time zone at the end of a date.
	clock = regexp.MustCompile(`(?i)(?:T|,? +)(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,]\d+)?)? *([AP]M)? *(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?(?: UTC)?$`)
	// yearLast matches a date that ends with the year, where the order of day and month is ambiguous.
	yearLast = regexp.MustCompile(`^(\d{1,2})([/-])(\d{1,2})[/-](\d{4})$`)
	// shortYear matches a date with a two-digit year. Its century, and often the order of its parts, is
	// ambiguous.
	shortYear = regexp.MustCompile(`^(\d{1,2}[./ -](\d{1,2}|[A-Za-z]{3,9})[./ -]|[A-Za-z]{3,9} \d{1,2},? )\d\d$`)
	// plainSpaces replaces the non-breaking and thin spaces that some locales put before PM and before units.
	plainSpaces = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u2009", " ")
	dateLayouts = []string{
		"2006-1-2", "2006/1/2", "2006.1.2", "2.1.2006", "20060102",
		"2 Jan 2006", "2 January 2006", "2-Jan-2006", "Jan 2, 2006", "January 2, 2006", "Jan 2 2006", "January 2 2006", "Mon, 2 Jan 2006",
	}
)

// parseTime parses an expiry time. It returns the zero time for "never". A date without a time of day means the
// start of that day. The boolean result is true if the text includes a time zone. Otherwise the time is
// interpreted in the given zone.
func parseTime(text string, zone *time.Location, order string) (t time.Time, zoned bool, err error) {
	return parseTimeWith(unixTime, text, zone, order)
}

// openOrder matches the start of a date whose first number could be either the day or the month.
var openOrder = regexp.MustCompile(`^\d{1,2}[/-]\d{1,2}[/-]`)

// cutShortYear splits text into the date and the time of day, and reports whether the date ends with a
// two-digit year.
func cutShortYear(text string) (date, rest string, found bool) {
	text = plainSpaces.Replace(text)
	rest = clock.FindString(text)
	date = strings.TrimSuffix(text, rest)
	return date, rest, shortYear.MatchString(date)
}

// readTime calls parseTimeWith, applying the options for the century, the time zone and the date order.
func (o *Options) readTime(unix unixReader, text string) (t time.Time, zoned bool, err error) {
	if text, err = o.withFullYear(text); err != nil {
		return t, false, err
	}
	return parseTimeWith(unix, text, cmp.Or(o.Zone, time.UTC), o.DateOrder)
}

// withFullYear expands a two-digit year according to --century_start. It does not guess the order of the
// parts, because a date such as 24-03-01 could even start with its year.
func (o *Options) withFullYear(text string) (string, error) {
	if o.CenturyStart == 0 {
		return text, nil
	}
	date, rest, found := cutShortYear(text)
	if !found {
		return text, nil
	}
	if o.DateOrder == "" && openOrder.MatchString(date) {
		return "", fmt.Errorf("%q leaves the order of its numbers open; give --date_order dmy or mdy", text)
	}
	at := len(date) - 2
	year := o.CenturyStart + (atoi(date[at:])-o.CenturyStart%100+100)%100
	return date[:at] + strconv.Itoa(year) + rest, nil
}

// unixReader converts a Unix timestamp to a time. It receives the timestamp both as the original text and as the
// float n, which may have lost precision.
type unixReader func(n float64, text string) (time.Time, error)

// parseTimeWith is like parseTime, but uses unix to interpret Unix timestamps.
func parseTimeWith(unix unixReader, text string, zone *time.Location, order string) (time.Time, bool, error) {
	if t, ok := parseLocalISOTime(text, zone); ok {
		return t, false, nil
	}
	return parseAnyTime(unix, text, zone, order)
}

// parseLocalISOTime is a shortcut for the times that databases and spreadsheets write, such as 2031-03-02 14:00:00.
func parseLocalISOTime(text string, zone *time.Location) (time.Time, bool) {
	layout := time.DateOnly
	switch {
	case !isLocalISOTime([]byte(text)) || strings.HasSuffix(text, "Z"):
		return time.Time{}, false
	case strings.Contains(text, "T"):
		layout = "2006-01-02T15:04:05"
	case strings.Contains(text, " "):
		layout = time.DateTime
	}
	t, err := time.ParseInLocation(layout, text, zone)
	return t.Add(-time.Duration(t.Nanosecond())), err == nil
}

// isLocalISOTime reports whether text has the form 2031-03-02, optionally followed by a time of day and a Z. Such times
// sort correctly if they have the same length.
func isLocalISOTime(text []byte) bool {
	const date = len(time.DateOnly)
	if len(text) < date || text[4] != '-' || text[7] != '-' {
		return false
	}
	if countDigits(text) != 4 || countDigits(text[5:]) != 2 || countDigits(text[8:]) != 2 {
		return false
	}
	if len(text) == date {
		return true
	}
	ofDay := bytes.TrimSuffix(text[date+1:], []byte("Z"))
	return (text[date] == 'T' || text[date] == ' ') && len(ofDay) > 0 && len(bytes.TrimLeft(ofDay, "0123456789:.")) == 0
}

func parseAnyTime(unix unixReader, text string, zone *time.Location, order string) (time.Time, bool, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil || isNever(text) {
		return t, true, nil
	}
	// Try the compact form YYYYMMDDhhmmss first. As Unix milliseconds, those 14 digits would be centuries in
	// the future.
	if t, err := time.ParseInLocation("20060102150405", text, zone); err == nil && 1970 <= t.Year() && t.Year() < 2200 {
		return t, false, nil
	}
	if n, err := strconv.ParseFloat(text, 64); err == nil && len(text) != len("20060102") {
		t, err := unix(n, text)
		return t, true, err
	}
	text = plainSpaces.Replace(text)
	date, at := text, make([]string, 6)
	if found := clock.FindStringSubmatch(text); found != nil {
		date, at = strings.TrimSuffix(text, found[0]), found
	}
	day, err := parseDate(date, order)
	if err != nil {
		return time.Time{}, false, err
	}
	hour, minute, second := atoi(at[1]), atoi(at[2]), atoi(at[3])
	if hour > 23 || minute > 59 || second > 59 || at[4] != "" && hour > 12 {
		return time.Time{}, false, errNoTime(text)
	}
	if at[4] != "" {
		hour = hour%12 + map[string]int{"AM": 0, "PM": 12}[strings.ToUpper(at[4])]
	}
	if at[5] != "" {
		zone = fixedZone(at[5])
	}
	return time.Date(day.Year(), day.Month(), day.Day(), hour, minute, second, 0, zone), at[5] != "", nil
}

func errNoTime(text string) error {
	return fmt.Errorf("%q is not a time such as 2030-01-31T12:00:00Z, 2030-01-31 12:00 or 31 Jan 2030", text)
}

// atoi parses digits that a regular expression has matched. It returns 0 for an empty string.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

func fixedZone(name string) *time.Location {
	if name[0] != '+' && name[0] != '-' {
		return time.UTC
	}
	offset := 3600*atoi(name[1:3]) + 60*atoi(strings.TrimPrefix(name[3:], ":"))
	if name[0] == '-' {
		offset = -offset
	}
	return time.FixedZone(name, offset)
}

// The bounds of the year 9999 in Unix seconds, extended by a day on each side to allow for time zones.
// Programs use dates in that year to mean "never expires".
const (
	year9999  = 253370764800 - 86400
	year10000 = 253402300800 + 86400
)

// unixTime interprets n as seconds or milliseconds since 1970, depending on its magnitude. This works for
// dates from 2001 onwards. A smaller number is rejected, because it is more likely a TTL or a spreadsheet's
// serial date.
func unixTime(n float64, text string) (time.Time, error) {
	switch {
	case 1e9 <= n && n < 1e11, year9999 <= n && n < year10000:
		return time.Unix(int64(n), 0), nil
	case 1e12 <= n && n < 1000*year10000:
		return time.UnixMilli(int64(n)), nil
	case n == math.MaxInt64: // means "never"; compared as floats, so the last digits are ignored
		return time.Unix(year9999, 0), nil
	}
	return time.Time{}, fmt.Errorf("%s is not a Unix time in seconds or milliseconds; format a spreadsheet's serial number as a date, and use --ttl_column for a duration", text)
}

func parseDate(text, order string) (time.Time, error) {
	if shortYear.MatchString(text) {
		return time.Time{}, fmt.Errorf("%q has a two-digit year, which leaves the century open; "+
			"--century_start 1950 reads such years as 1950 to 2049", text)
	}
	layouts, date := dateLayouts, text
	if found := yearLast.FindStringSubmatch(text); found != nil {
		first, second := atoi(found[1]), atoi(found[3])
		switch date = found[1] + "/" + found[3] + "/" + found[4]; {
		case order == "dmy" || order == "" && (first > 12 || first == second):
			layouts = []string{"2/1/2006"}
		case order == "mdy" || second > 12:
			layouts = []string{"1/2/2006"}
		default:
			return time.Time{}, fmt.Errorf("%q can begin with the day or with the month; give --date_order dmy or mdy", text)
		}
	}
	for _, layout := range layouts {
		if t, err := time.Parse(layout, date); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errNoTime(text)
}

var (
	durationPart = regexp.MustCompile(`^(\d+(?:\.\d+)?) *([a-z]+)[ ,]*`)
	isoDuration  = regexp.MustCompile(`^p((?:\d+w)?(?:\d+d)?)(?:t(.+))?$`)
	stopwatch    = regexp.MustCompile(`(^|[ ,])(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$`)
	capitalM     = regexp.MustCompile(`^[\d.]+ *M($|[^A-Za-z])`)
	unitSeconds  = map[string]float64{
		"ms": 1e-3, "s": 1, "sec": 1, "secs": 1, "second": 1, "seconds": 1, "m": 60, "min": 60, "mins": 60, "minute": 60, "minutes": 60,
		"h": 3600, "hr": 3600, "hrs": 3600, "hour": 3600, "hours": 3600, "d": 86400, "day": 86400, "days": 86400,
		"w": 604800, "week": 604800, "weeks": 604800,
	}
)

// ParseTTL parses a time to live, given in seconds or as a duration such as 90m, 1d12h, "2 weeks", PT15M,
// 01:30:00 or "1 day 02:00:00". The result is rounded up to whole seconds. It is 0 for 0, -1 and words such
// as never.
func ParseTTL(text string) (time.Duration, error) {
	if isNever(text) {
		return 0, nil
	}
	if text = plainSpaces.Replace(text); capitalM.MatchString(text) {
		return 0, fmt.Errorf("the M in %q can mean months or minutes; write days as in 180d, or minutes as in 6m", text)
	}
	seconds, err := strconv.ParseFloat(text, 64)
	if seconds < 0 && seconds != -1 {
		return 0, fmt.Errorf("the time to live %s is negative; only 0, -1 and never mean no expiry", text)
	}
	ok := err == nil
	if !ok {
		seconds, ok = durationSeconds(strings.ToLower(text))
	}
	if !ok || math.IsNaN(seconds) || seconds > math.MaxInt32 {
		return 0, fmt.Errorf("%q is not a time to live such as 3600, 90m, 12h, 7d or 2 weeks, of at most 68 years", text)
	}
	return time.Duration(math.Ceil(max(0, seconds))) * time.Second, nil
}

func durationSeconds(text string) (seconds float64, ok bool) {
	if found := isoDuration.FindStringSubmatch(text); found != nil {
		text = found[1] + found[2]
	}
	text = stopwatch.ReplaceAllString(text, "${1}${2}h${3}m${4}s")
	for ok = text != ""; ok && text != ""; {
		found := durationPart.FindStringSubmatch(text)
		if ok = found != nil && unitSeconds[found[2]] > 0; ok {
			n, _ := strconv.ParseFloat(found[1], 64) // an overflow yields infinity, which the caller rejects
			seconds, text = seconds+n*unitSeconds[found[2]], text[len(found[0]):]
		}
	}
	return seconds, ok
}
