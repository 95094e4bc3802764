package transfer

import (
	"fmt"
	"math"
	"strconv"
	"time"
)

// Many stores call the time at which a record expires its TTL, DynamoDB among them. Read as a duration,
// such a number would keep the record for decades.

// firstUnixTime is where numbers begin to count as times: September 2001, or a duration of 31 years.
const firstUnixTime = 1e9

// LooksLikeTime reports whether text, which was given as a time to live, is more likely a time. Whole
// years and the largest 32-bit number are not: they are the usual ways to write a very long TTL.
func LooksLikeTime(text string) bool {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		const year = 365 * 86400
		return n >= firstUnixTime && !math.IsInf(n, 0) && n != math.MaxInt32 && (n > math.MaxInt32 || math.Mod(n, year) != 0)
	}
	_, _, err := parseTime(text, time.UTC, "dmy")
	return err == nil && !isNever(text)
}

// ttlOf reads the cell of the TTL column.
func (m *mapper) ttlOf(r *row, text string) (time.Duration, error) {
	ttl, err := ParseTTL(text)
	if err == nil && ttl < firstUnixTime*time.Second {
		return ttl, nil
	}
	// Scans write the column ttl_seconds, which needs no flag, and mean what they write.
	if LooksLikeTime(text) && (err != nil || m.TTLColumn != "") {
		return 0, fmt.Errorf("%s looks like a time and not like a duration; give the column to --expires_column, or write a duration with its unit, as in 15000d", text)
	}
	if err == nil && isDigits(text) {
		m.warnings.add(r.line, "a time to live is longer than 31 years; if the column has Unix times, give it to --expires_column")
	}
	return ttl, err
}

func isDigits(text string) bool {
	_, err := strconv.ParseUint(text, 10, 64)
	return err == nil
}
