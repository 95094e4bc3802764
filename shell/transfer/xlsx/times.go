package xlsx

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Prefixes that mark a cell's number as a date, time or duration, measured in days. The replacement number
// formats add these prefixes. Each prefix starts with a character that XML does not allow, so it cannot occur in
// a cell's own text.
const (
	mark         = "\uffff"
	dateMark     = mark + "d"
	dateTimeMark = mark + "b"
	timeMark     = mark + "t"
	durationMark = mark + "e"
)

const (
	msPerDay = 86_400_000
	// lastDay is the serial number of 9999-12-31, the last date that spreadsheets display.
	lastDay = 2958465
	// firstLikelyDate is a serial number in 1927. A smaller number that is formatted as a time of day is
	// treated as a total of hours, not as a date.
	firstLikelyDate = 10_000
	// leapDay is the serial number of 1900-02-29, which Excel counts although that day did not exist.
	leapDay = 60
)

// writeTime formats a cell as a date, time or duration if the cell's text is a number with a prefix such as
// dateMark. Any other text is returned unchanged. The result has millisecond precision, which is the precision
// of a spreadsheet. It includes any components that the cell's original format would hide.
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
