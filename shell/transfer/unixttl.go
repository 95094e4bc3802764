package transfer

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/warn"
)

// Many stores, including DynamoDB, use the name TTL for the time at which a record expires. Read as a
// duration, such a timestamp would keep the record for decades. This file detects that mistake.

// firstUnixTime is the smallest number that is suspected of being a Unix time rather than a TTL. It
// corresponds to September 2001, or to a duration of 31 years.
const firstUnixTime = 1e9

// looksLikeTime reports whether text, which was given as a TTL, is more likely a point in time. It is false
// for a whole number of years and for the largest 32-bit integer, which are the usual ways to write a very
// long TTL.
func looksLikeTime(text string) bool {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		const year = 365 * 86400
		whole := math.Mod(n, year) == 0 || math.Mod(n, year+86400/4) == 0
		return n >= firstUnixTime && !math.IsInf(n, 0) && n != math.MaxInt32 && (n > math.MaxInt32 || !whole)
	}
	_, _, err := parseTime(text, time.UTC, "dmy")
	return err == nil && !isNever(text)
}

// IsMistakenTime reports whether a value of --ttl or of the ttl_seconds column is more likely a point in time
// than a duration. It accepts exactly one or two billion seconds as durations, because scripts use those for
// "practically never".
func IsMistakenTime(text string) bool {
	return looksLikeTime(text) && text != "1000000000" && text != "2000000000"
}

// AdviceOnLongTTL explains how to write a very long TTL unambiguously.
const AdviceOnLongTTL = "write a duration with its unit, as in 15000d"

// ttlOf parses the text of a cell in the TTL column, and rejects values that look like timestamps.
func (m *mapper) ttlOf(text string) (time.Duration, error) {
	ttl, err := ParseTTL(text)
	switch {
	case err == nil && ttl < firstUnixTime*time.Second:
	case IsMistakenTime(text), m.TTLColumn != "" && looksLikeTime(text):
		return 0, fmt.Errorf("%s looks like a time and not like a duration; give the column to --expires_column, or %s", text, AdviceOnLongTTL)
	}
	return ttl, err
}

// DoubtsOnTTL returns a warning if a TTL typed by the user is probably a Unix time or a date such as 20270131.
func DoubtsOnTTL(text string) []warn.Warning {
	n, err := strconv.ParseInt(text, 10, 32)
	date, notDate := time.Parse("20060102", text)
	meant := plural.Count(n/86400, "day")
	switch {
	case err == nil && IsMistakenTime(text):
		date, meant = time.Unix(n, 0).UTC(), plural.Count(n/(365*86400), "year")
	case notDate != nil || date.Year()/100 != 20:
		return nil
	}
	return []warn.Warning{warn.TTLLikeDate.Newf(
		"the TTL %d looks like the date %s, but means %s from now; specify the remaining time, such as 3600 or 7d",
		n, date.Format(time.DateOnly), meant)}
}
