package typed

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Sort keys are compared byte by byte, so "10" sorts before "9". The functions in this file produce
// fixed-width text that sorts in the same order as the numbers and times that it encodes. Programs store
// these keys, so their formats must never change.

// IntKey returns a sort key that sorts in the numeric order of n. A non-negative number is encoded as 19
// digits. A negative number is encoded as "-" followed by its distance from the smallest int64 in 19 digits.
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

// TimeKey returns a sort key that sorts in chronological order, for the years 0 to 9999. The format is RFC
// 3339 in UTC, with nanoseconds. Append an ID if two records can have the same time.
func TimeKey(t time.Time) string { return t.UTC().Format(timeLayout) }

// ParseTimeKey is the inverse of TimeKey. It ignores any text after the time.
func ParseTimeKey(key string) (time.Time, error) {
	return time.Parse(timeLayout, key[:min(len(key), len(timeLayout))])
}
