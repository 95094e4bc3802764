package typed

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Sort keys are compared byte by byte, so "10" comes before "9". The keys made here are text of a fixed
// width, which sorts as the numbers and times do. Programs store them, so their forms never change.

// IntKey returns a sort key that sorts as n does: 19 digits, or for a negative number "-" and 19 digits
// that count up from the lowest int64.
func IntKey(n int64) string {
	if n < 0 {
		return fmt.Sprintf("-%019d", n&math.MaxInt64)
	}
	return fmt.Sprintf("%019d", n)
}

// ParseIntKey is the inverse of IntKey.
func ParseIntKey(key string) (int64, error) {
	digits, negative := strings.CutPrefix(key, "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	if negative {
		n |= math.MinInt64
	}
	if err != nil || IntKey(n) != key {
		return 0, fmt.Errorf("%q is not a key created by IntKey", key)
	}
	return n, nil
}

const timeLayout = "2006-01-02T15:04:05.000000000Z"

// TimeKey returns a sort key that sorts as t does, for the years 0 to 9999. It is RFC 3339 in UTC, with
// nanoseconds. Append an id if two records may have the same time.
func TimeKey(t time.Time) string { return t.UTC().Format(timeLayout) }

// ParseTimeKey is the inverse of TimeKey. It ignores what follows the time.
func ParseTimeKey(key string) (time.Time, error) {
	return time.Parse(timeLayout, key[:min(len(key), len(timeLayout))])
}
