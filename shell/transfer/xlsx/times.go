package xlsx

import (
	"fmt"
	"math"
	"strings"
	"time"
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

// writeDays formats a number of days as a date, time or duration. The result has millisecond precision, which is the
// precision of a spreadsheet. It includes any components that the cell's format would hide.
func (f *numberFormat) writeDays(days float64, from1904 bool) string {
	ms := int64(math.Round(days * msPerDay))
	switch {
	case f.kind == durationFormat:
		return writeDuration(ms, 1)
	case f.kind == timeFormat && days < firstLikelyDate:
		return writeDuration(ms, 2)
	}
	epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
	if from1904 {
		epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
	} else if 1 <= days && days < leapDay {
		ms += msPerDay
	}
	return f.writeTime(time.UnixMilli(epoch.UnixMilli() + ms).UTC())
}

// writeISOTime is like writeDays, for a cell that stores its time in ISO 8601 rather than as a number.
func (f *numberFormat) writeISOTime(stored string) string {
	for _, layout := range []string{"2006-01-02T15:04:05", "20060102T150405"} {
		if t, err := time.Parse(layout, strings.TrimSuffix(stored, "Z")); err == nil {
			return f.writeTime(t.Round(time.Millisecond))
		}
	}
	return stored
}

func (f *numberFormat) writeTime(t time.Time) string {
	if f.kind == dateFormat && t.UnixMilli()%msPerDay == 0 {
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
