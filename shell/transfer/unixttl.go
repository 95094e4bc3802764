package transfer

import (
	"fmt"
	"math"
	"strconv"
	"time"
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

// ttlOf parses the text of a cell in the TTL column, and rejects values that look like timestamps.
func (m *mapper) ttlOf(text string) (time.Duration, error) {
	ttl, err := ParseTTL(text)
	switch {
	case err == nil && ttl < firstUnixTime*time.Second:
	case m.TTLColumn == "" && (text == "1000000000" || text == "2000000000"): // scripts use these for "never"
	case looksLikeTime(text):
		return 0, fmt.Errorf("%s looks like a time and not like a duration; give the column to --expires_column, "+
			"or write a duration with its unit, as in 15000d", text)
	}
	return ttl, err
}
