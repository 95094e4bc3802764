package expr

import "cmp"

// This file parses and prints timestamps. It does not use package time, because its results are stored, and must not
// depend on the version of Go. docs/formats/expressions.md has the grammar.

// An instant is a point in time in the years 0000 to 9999 of the proleptic Gregorian calendar, in UTC.
type instant struct {
	seconds int64 // since 0000-01-01T00:00:00Z
	nanos   int32
}

const (
	maxTimestampLen = 64
	dateLen         = len("2031-03-02")
	minuteLen       = len("2031-03-02T10:00")
	secondLen       = len("2031-03-02T10:00:00")

	secondsPerMinute = 60
	secondsPerHour   = 60 * secondsPerMinute
	secondsPerDay    = 24 * secondsPerHour
	daysPer400Years  = 400*365 + 97
	// endOfSeconds is the first second of the year 10000.
	endOfSeconds = 25 * daysPer400Years * secondsPerDay
	// unixEpoch is the first second of the year 1970.
	unixEpoch = (1970*365 + 478) * secondsPerDay
)

func (t instant) valid() bool { return 0 <= t.seconds && t.seconds < endOfSeconds }

func (t instant) compare(u instant) int {
	return cmp.Or(cmp.Compare(t.seconds, u.seconds), cmp.Compare(t.nanos, u.nanos))
}

// parseTime parses a timestamp, or a date, which stands for midnight UTC.
func parseTime(text []byte) (t instant, ok bool) {
	if len(text) != dateLen {
		return parseTimestamp(text)
	}
	days, ok := parseDate(text)
	return instant{seconds: days * secondsPerDay}, ok
}

// parseTimestamp parses a date with a time of day and an optional zone.
func parseTimestamp(text []byte) (t instant, ok bool) {
	t, _, ok = parseZoned(text)
	return t, ok
}

// parseZoned is like parseTimestamp, and also returns the offset of the zone in seconds.
func parseZoned(text []byte) (t instant, offset int64, ok bool) {
	if len(text) < minuteLen || len(text) > maxTimestampLen || text[13] != ':' {
		return instant{}, 0, false
	}
	days, isDate := parseDate(text)
	hour, minute := twoDigits(text, 11), twoDigits(text, 14)
	second, end := int64(0), minuteLen
	if at(text, end) == ':' {
		second = twoDigits(text, end+1)
		t.nanos, end = parseFraction(text, min(secondLen, len(text)))
	}
	offset, isZone := parseZone(text[end:])
	t.seconds = days*secondsPerDay + hour*secondsPerHour + minute*secondsPerMinute + second - offset
	isSeparator := text[dateLen] == 'T' || text[dateLen] == 't' || text[dateLen] == ' '
	return t, offset, isDate && isSeparator && hour < 24 && minute < 60 && second < 60 && isZone && t.valid()
}

// notDigits is the result of twoDigits for other characters. It is too large for any part of a timestamp.
const notDigits = 100

func twoDigits(text []byte, i int) int64 {
	tens, ones := at(text, i)-'0', at(text, i+1)-'0'
	if tens > 9 || ones > 9 {
		return notDigits
	}
	return int64(10*tens + ones)
}

// parseDate parses the first dateLen bytes of text, and returns the days since 0000-01-01.
func parseDate(text []byte) (days int64, ok bool) {
	century, year := twoDigits(text, 0), twoDigits(text, 2)
	month, day := twoDigits(text, 5), twoDigits(text, 8)
	if century == notDigits || year == notDigits || text[4] != '-' || text[7] != '-' || month < 1 || month > 12 {
		return 0, false
	}
	year += 100 * century
	days = daysBeforeMonth(year, month) + day - 1
	return daysBeforeYear(year) + days, day >= 1 && days < daysBeforeMonth(year, month+1)
}

// parseFraction parses the decimals of a second at offset i, if there are any, and returns the offset after them.
func parseFraction(text []byte, i int) (nanos int32, end int) {
	if (at(text, i) != '.' && at(text, i) != ',') || !isDigit(at(text, i+1)) {
		return 0, i
	}
	first := i + 1
	for end = first; isDigit(at(text, end)); end++ {
		if end-first < len(nanosPerDecimal) {
			nanos += int32(text[end]-'0') * nanosPerDecimal[end-first]
		}
	}
	return nanos, end
}

var nanosPerDecimal = [...]int32{1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// parseZone parses all that follows the time of day, and returns the offset from UTC in seconds.
func parseZone(text []byte) (offset int64, ok bool) {
	if len(text) > 1 && text[0] == ' ' {
		text = text[1:]
	}
	var minutes int64
	switch {
	case len(text) == 0:
		return 0, true
	case text[0] != '+' && text[0] != '-':
		return 0, string(text) == "Z" || string(text) == "z" || string(text) == "UTC"
	case len(text) == len("+hhmm"), len(text) == len("+hh:mm") && text[3] == ':':
		minutes = twoDigits(text, len(text)-2)
	case len(text) != len("+hh"):
		return 0, false
	}
	hours := twoDigits(text, 1)
	offset = hours*secondsPerHour + minutes*secondsPerMinute
	if text[0] == '-' {
		offset = -offset
	}
	return offset, hours < 24 && minutes < 60
}

// daysBeforeYear counts from the year 0000, which is a leap year.
func daysBeforeYear(year int64) int64 {
	return 365*year + (year+3)/4 - (year+99)/100 + (year+399)/400
}

var daysOfEarlierMonths = [...]int64{0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365}

// daysBeforeMonth returns the days of a year before the given month, which is from 1 to 13.
func daysBeforeMonth(year, month int64) int64 {
	if month > 2 && year%4 == 0 && (year%100 != 0 || year%400 == 0) {
		return daysOfEarlierMonths[month-1] + 1
	}
	return daysOfEarlierMonths[month-1]
}

func (t instant) date() (year, month, day int64) {
	days := t.seconds / secondsPerDay
	year = (days + 2) * 400 / daysPer400Years // at most one too high
	if daysBeforeYear(year) > days {
		year--
	}
	days -= daysBeforeYear(year)
	month = days/31 + 1 // at most one too low
	if days >= daysBeforeMonth(year, month+1) {
		month++
	}
	return year, month, days - daysBeforeMonth(year, month) + 1
}

// appendText appends the canonical text of a valid instant. Canonical texts sort like their instants.
func (t instant) appendText(dst []byte) []byte {
	dst = append(dst, "0000-00-00T00:00:00.000000000Z"...)
	text := dst[len(dst)-len("0000-00-00T00:00:00.000000000Z"):]
	year, month, day := t.date()
	second := t.seconds % secondsPerDay
	putDigits(text[:4], year)
	putDigits(text[5:7], month)
	putDigits(text[8:10], day)
	putDigits(text[11:13], second/secondsPerHour)
	putDigits(text[14:16], second/secondsPerMinute%60)
	putDigits(text[17:19], second%secondsPerMinute)
	putDigits(text[20:29], int64(t.nanos))
	return dst
}

// putDigits writes n into the end of a field of zeros.
func putDigits(field []byte, n int64) {
	for i := len(field) - 1; n > 0; i, n = i-1, n/10 {
		field[i] = '0' + byte(n%10)
	}
}

// roundedDown returns the start of the unit of a time function. The week of 0000-01-01 has no valid start.
func (t instant) roundedDown(f function) instant {
	const firstMonday = 2 * secondsPerDay // 0000-01-01 was a Saturday
	start := t.seconds
	switch f {
	case functionTime:
		return t
	case functionMinute:
		start -= start % secondsPerMinute
	case functionHour:
		start -= start % secondsPerHour
	case functionDay:
		start -= start % secondsPerDay
	case functionWeek:
		start -= (start + 7*secondsPerDay - firstMonday) % (7 * secondsPerDay)
	case functionMonth:
		start = t.startOfMonths(1)
	case functionQuarter:
		start = t.startOfMonths(3)
	case functionYear:
		start = t.startOfMonths(12)
	}
	return instant{seconds: start}
}

// startOfMonths divides the year into periods of n months, and returns the first second of the period of t.
func (t instant) startOfMonths(n int64) int64 {
	year, month, _ := t.date()
	return (daysBeforeYear(year) + daysBeforeMonth(year, month-(month-1)%n)) * secondsPerDay
}
