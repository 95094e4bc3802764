// Package duration parses human-readable durations.
package duration

import (
	"math"
	"regexp"
	"strconv"
	"time"
)

var daysOrWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// Parse parses a duration with a unit. It accepts the syntax of time.ParseDuration, plus days and weeks, as
// in 7d, 1d12h, 1.5d or 4w.
func Parse(text string) (time.Duration, error) {
	return time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		number, unit := part[:len(part)-1], part[len(part)-1]
		days, err := time.ParseDuration(number + "h") // parse as hours and scale below, to avoid floating-point rounding
		hours := map[byte]time.Duration{'d': 24, 'w': 7 * 24}[unit]
		if err != nil || days > math.MaxInt64/hours {
			return part
		}
		return (days * hours).String()
	}))
}

// InUnits converts a duration such as 2h to a whole number of the given unit, for a flag or setting that
// expects a plain number. It returns text unchanged if it is not a duration or would have to be rounded.
func InUnits(text string, unit time.Duration) string {
	if d, err := Parse(text); err == nil && d%unit == 0 {
		return strconv.FormatInt(int64(d/unit), 10)
	}
	return text
}
