package cli

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

var leadingDays = regexp.MustCompile(`^(\d+)([dw])(\d.*)?$`)

// Duration parses a length of time that has a unit. It takes what time.ParseDuration does, and also days and weeks, as in
// 7d, 1d12h or 4w. Every duration that the shell takes is read here.
func Duration(text string) (time.Duration, error) {
	m := leadingDays.FindStringSubmatch(text)
	if m == nil {
		return time.ParseDuration(text)
	}
	days, err := strconv.ParseUint(m[1], 10, 32)
	if err != nil {
		return 0, err
	}
	if m[2] == "w" {
		days *= 7
	}
	return time.ParseDuration(fmt.Sprintf("%dh%s", 24*days, m[3]))
}

// InUnits converts a duration such as 2h to a plain number of units, for a flag or setting that takes one. Any other
// text is returned as it is, and so is a duration that would have to be rounded.
func InUnits(text string, unit time.Duration) string {
	if d, err := Duration(text); err == nil && d%unit == 0 {
		return strconv.FormatInt(int64(d/unit), 10)
	}
	return text
}
