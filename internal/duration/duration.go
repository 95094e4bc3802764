// Package duration reads lengths of time as people write them.
package duration

import (
	"math"
	"regexp"
	"strconv"
	"time"
)

var daysOrWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// Parse reads a length of time that has a unit. It takes what time.ParseDuration does, and also days and weeks,
// as in 7d, 1d12h, 1.5d or 4w.
func Parse(text string) (time.Duration, error) {
	return time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		number, unit := part[:len(part)-1], part[len(part)-1]
		days, err := time.ParseDuration(number + "h") // an hour for each, which is exact where a float is not
		hours := map[byte]time.Duration{'d': 24, 'w': 7 * 24}[unit]
		if err != nil || days > math.MaxInt64/hours {
			return part
		}
		return (days * hours).String()
	}))
}

// InUnits converts a duration such as 2h to a plain number of units, for a flag or setting that takes one. Any other
// text is returned as it is, and so is a duration that would have to be rounded.
func InUnits(text string, unit time.Duration) string {
	if d, err := Parse(text); err == nil && d%unit == 0 {
		return strconv.FormatInt(int64(d/unit), 10)
	}
	return text
}
