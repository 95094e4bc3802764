package expr

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// This file parses and prints timestamps. It does not use the calendar of package time, because its results are stored,
// and must not depend on the version of Go. docs/formats/expressions.md has the grammar.

// An instant is a point in time in the years 0000 to 9999 of the proleptic Gregorian calendar, in UTC.
type instant struct {
	seconds int64 // since 0000-01-01T00:00:00Z
	nanos   int32
}

const (
	maxTimestampLen, maxFormerTimestampLen = 128, 64

	dateLen   = len("2031-03-02")
	minuteLen = len("2031-03-02T10:00")
	secondLen = len("2031-03-02T10:00:00")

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
	s, ok := leadingTimestamp(text)
	return s.instant, s.offset, ok && s.end == len(text)
}

// isFormerTimestamp reports whether text was a timestamp before release.Terms.
func isFormerTimestamp(text []byte) bool {
	s, ok := leadingTimestamp(text)
	return ok && s.end == len(text) && !s.novel && len(text) <= maxFormerTimestampLen
}

// isFormerTime is like isFormerTimestamp, but also accepts a date.
func isFormerTime(text []byte) bool {
	_, ok := parseTime(text)
	return ok && (len(text) == dateLen || isFormerTimestamp(text))
}

// A spelledTime is a timestamp at the start of a string.
type spelledTime struct {
	instant
	offset int64 // of the zone, in seconds
	end    int   // the length of the timestamp
	novel  bool  // the zone has a form that only release.Terms knows
}

// leadingTimestamp parses the longest timestamp with which text begins.
func leadingTimestamp(text []byte) (s spelledTime, ok bool) {
	if len(text) < minuteLen || text[13] != ':' {
		return s, false
	}
	text = text[:min(len(text), maxTimestampLen)]
	days, isDate := parseDate(text)
	hour, minute, second := twoDigits(text, 11), twoDigits(text, 14), int64(0)
	if s.end = minuteLen; at(text, s.end) == ':' {
		second = twoDigits(text, s.end+1)
		s.nanos, s.end = parseFraction(text, min(secondLen, len(text)))
	}
	s.parseZone(text)
	s.seconds = days*secondsPerDay + hour*secondsPerHour + minute*secondsPerMinute + second - s.offset
	isSeparator := text[dateLen] == 'T' || text[dateLen] == 't' || text[dateLen] == ' '
	return s, isDate && isSeparator && hour < 24 && minute < 60 && second < 60 && s.valid()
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

// parseZone parses the zone after the time of day, if there is one, and the zone's name after that.
func (s *spelledTime) parseZone(text []byte) {
	i := s.end
	if at(text, i) == ' ' {
		i++
	}
	switch c := at(text, i); {
	case c == 'Z' || c == 'z':
		s.end = i + 1
	case c == '+' || c == '-':
		if !s.parseOffset(text, i) {
			return
		}
	case checkWord(text, i, "UTC") > 0, checkWord(text, i, "GMT") > 0:
		s.end, s.novel = i+len("UTC"), c == 'G'
	default:
		return
	}
	if s.end < len(text) {
		name := zoneNameLen(text[s.end:])
		s.end, s.novel = s.end+name, s.novel || name > 0
	}
}

// parseOffset parses the offset whose sign is at i, and reports whether it is valid.
func (s *spelledTime) parseOffset(text []byte, i int) bool {
	hours, minutes, seconds := twoDigits(text, i+1), int64(0), int64(0)
	end := i + len("+hh")
	switch {
	case twoDigits(text, end) != notDigits:
		minutes, end = twoDigits(text, end), end+len("mm")
	case at(text, end) == ':' && twoDigits(text, end+1) != notDigits:
		minutes, end = twoDigits(text, end+1), end+len(":mm")
		if at(text, end) == ':' && twoDigits(text, end+1) != notDigits {
			seconds, end = twoDigits(text, end+1), end+len(":ss")
		}
	}
	if hours >= 24 || minutes >= 60 || seconds >= 60 || isDigit(at(text, end)) {
		return false
	}
	if s.offset = hours*secondsPerHour + minutes*secondsPerMinute + seconds; text[i] == '-' {
		s.offset = -s.offset
	}
	s.end, s.novel = end, end-i > len("+hh:mm")
	return true
}

// zoneNameLen returns the length of what Java or Go prints after an offset: "[Europe/Berlin]", or " CET" and perhaps a
// reading of the monotonic clock, such as " m=+0.25". The offset already determines the instant.
func zoneNameLen(text []byte) (n int) {
	for at(text, n) == '[' && bytes.IndexByte(text[n:], ']') > 1 {
		n += bytes.IndexByte(text[n:], ']') + 1
	}
	if n > 0 || text[0] != ' ' {
		return n
	}
	const letters, digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz", "0123456789"
	rest := bytes.TrimLeft(text[1:], letters)
	if c := at(text, 1); (c == '+' || c == '-') && isDigit(at(text, 2)) {
		rest = bytes.TrimLeft(text[2:], digits)
	} else if c < 'A' || c > 'Z' {
		return 0
	}
	if checkWord(rest, 0, " m=") > 0 && isDigit(at(rest, len(" m=+"))) {
		rest = bytes.TrimLeft(rest[len(" m=+"):], digits+".")
	}
	return len(text) - len(rest)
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

func instantOf(t time.Time) instant { return instant{t.Unix() + unixEpoch, int32(t.Nanosecond())} }

// later adds seconds to t, after truncating them toward zero to nanoseconds. It stores the canonical text in buf.
func (t instant) later(seconds value, buf []byte) (value, Fault) {
	const nanosPerSecond, decimals, maxExponent = 1e9, 9, 11 // the valid years have fewer than 10^12 seconds
	if !seconds.inRange() || seconds.exponent > maxExponent {
		return value{}, OutOfRange
	}
	var whole, nanos int64
	rest := seconds.data
	for place := max(seconds.exponent, 0); place >= -decimals; place-- {
		var digit byte
		if place <= seconds.exponent {
			digit, rest = nextDigit(rest)
		}
		if place >= 0 {
			whole = 10*whole + int64(digit)
		} else {
			nanos = 10*nanos + int64(digit)
		}
	}
	// Borrow one second, so that the nanoseconds are never negative.
	nanos = int64(t.nanos) + int64(seconds.sign)*nanos + nanosPerSecond
	t = instant{t.seconds + int64(seconds.sign)*whole - 1 + nanos/nanosPerSecond, int32(nanos % nanosPerSecond)}
	if !t.valid() {
		return value{}, OutOfRange
	}
	return textOf(t.appendText(buf)), NoFault
}

// unixSeconds returns the seconds since 1970, with their fraction. It may use buf to store the result.
func (t instant) unixSeconds(buf []byte) value {
	if t.nanos == 0 {
		return decimalValue(t.seconds-unixEpoch, 0, buf)
	}
	sum, _ := calculate(tagAdd, decimalValue(t.seconds-unixEpoch, 0, nil), decimalValue(int64(t.nanos), -9, nil), buf)
	return sum // 21 digits are always in range
}

// monthsLater adds whole months to t. A day that the month lacks becomes its last.
func (t instant) monthsLater(months value, buf []byte) (value, Fault) {
	n, ok := months.smallInteger()
	year, month, day := t.date()
	n += 12*year + month - 1
	if !ok || n < 0 || n >= 12*10000 {
		return value{}, OutOfRange
	}
	year, month = n/12, n%12+1
	days := min(daysBeforeMonth(year, month)+day, daysBeforeMonth(year, month+1)) - 1
	t.seconds = (daysBeforeYear(year)+days)*secondsPerDay + t.seconds%secondsPerDay
	return textOf(t.appendText(buf)), NoFault
}

// timeParts lists the parts of a time. The day of the week, dow, is 0 on Sunday.
var timeParts = []string{"year", "quarter", "month", "day", "dow", "hour", "minute"}

// part returns one of timeParts, in UTC.
func (t instant) part(name string, buf []byte) value {
	const firstDay = 6 // 0000-01-01 was a Saturday
	year, month, day := t.date()
	parts := [...]int64{
		year, (month + 2) / 3, month, day, (t.seconds/secondsPerDay + firstDay) % 7,
		t.seconds / secondsPerHour % 24, t.seconds / secondsPerMinute % 60,
	}
	return decimalValue(parts[slices.Index(timeParts, name)], 0, buf)
}
