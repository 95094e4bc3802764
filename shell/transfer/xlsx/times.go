package xlsx

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// The marks that formats put before a number of days. XML cannot hold their first character.
const (
	mark         = "\uffff"
	dateMark     = mark + "d"
	dateTimeMark = mark + "b"
	timeMark     = mark + "t"
	durationMark = mark + "e"
)

const (
	msPerDay = 86_400_000
	// lastDay is 9999-12-31, after which spreadsheets show no date.
	lastDay = 2958465
	// firstLikelyDate is in 1927. A smaller number that is shown as a time of day is a sum of hours.
	firstLikelyDate = 10_000
	// leapDay is 1900-02-29, which Excel counts although it did not exist.
	leapDay = 60
)

// writeTime returns a marked number as a date, a time or a duration, to the millisecond, which is all that a
// spreadsheet keeps. What the cell's format hides is written too. Any other text is returned as it is.
func writeTime(text string, from1904 bool) string {
	marked, negative := strings.CutPrefix(text, "-")
	if !strings.HasPrefix(marked, mark) || len(marked) < len(dateMark) {
		return text
	}
	kind := marked[:len(dateMark)]
	days, err := strconv.ParseFloat(marked[len(kind):], 64)
	if err != nil {
		return text
	}
	if negative {
		days = -days
	}
	ms := int64(math.Round(days * msPerDay))
	switch {
	case !(math.Abs(days) < lastDay+1):
		return strconv.FormatFloat(days, 'f', -1, 64)
	case kind == durationMark:
		return writeDuration(ms, 1)
	case kind == timeMark && days < firstLikelyDate:
		return writeDuration(ms, 2)
	}
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if from1904 {
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	} else if 1 <= days && days < leapDay {
		ms += msPerDay
	}
	t := time.UnixMilli(epoch.UnixMilli() + ms).UTC()
	if kind == dateMark && ms%msPerDay == 0 {
		return t.Format(time.DateOnly)
	}
	return t.Format(time.DateTime) + fraction(int64(t.Nanosecond()/1e6))
}

func writeDuration(ms int64, hourDigits int) string {
	if ms < 0 {
		return "-" + writeDuration(-ms, hourDigits)
	}
	return fmt.Sprintf("%0*d:%02d:%02d%s", hourDigits, ms/3_600_000, ms/60_000%60, ms/1000%60, fraction(ms%1000))
}

func fraction(ms int64) string {
	if ms == 0 {
		return ""
	}
	return fmt.Sprintf(".%03d", ms)
}
