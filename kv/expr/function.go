package expr

import (
	"fmt"
	"strconv"
	"unicode/utf8"
)

// function identifies a function that is applied to the values of a path. The values are stored on disk and
// must not change.
type function uint8

const (
	noFunction function = iota
	functionSize
	functionNoCase
	// functionTime is time(a). The functions after it are time(a, unit), in the order of timeUnits.
	functionTime
	functionSecond
	functionMinute
	functionHour
	functionDay
	functionWeek
	functionMonth
	functionQuarter
	functionYear
	endOfFunctions
)

var (
	functionNames = [functionSecond]string{"", "size", "nocase", "time"}
	timeUnits     = []string{"second", "minute", "hour", "day", "week", "month", "quarter", "year"}
)

func (f function) isTime() bool { return f >= functionTime }

// apply applies the function to v. It may use buf to store the result.
func (f function) apply(v value, buf []byte) value {
	switch {
	case f == functionSize:
		return sizeOf(v, buf)
	case f == functionNoCase && (v.kind == kindText || v.kind == kindWhole):
		return textOf(appendFolded(buf, v.data))
	case f.isTime():
		return f.timeOf(v, buf)
	}
	return v
}

// applyBy is like apply. If former is true, it follows the rules of Row.Former.
func (f function) applyBy(former bool, v value, buf []byte) value {
	if former && f.isTime() && !isFormerTime(v.data) {
		return value{}
	}
	return f.apply(v, buf)
}

// timeOf returns the canonical text of a timestamp or date, rounded down to the function's unit, or of an infinity. For
// any other value, the result is missing.
func (f function) timeOf(v value, buf []byte) value {
	if t := f.instantOf(v); t.valid() {
		return textOf(t.appendText(buf))
	}
	if word := infinityOf(v); word != nil {
		return textOf(word)
	}
	return value{}
}

// instantOf is like timeOf, but returns an instant, which is invalid if the result is missing or infinite.
func (f function) instantOf(v value) instant {
	if v.kind != kindText && v.kind != kindWhole {
		return noInstant
	}
	t, ok := parseTime(v.data)
	if !ok {
		return noInstant
	}
	return t.roundedDown(f)
}

// applyAt applies the function to the value at offset i of doc. Half of buf is used to parse the value, and the
// other half to store the result.
func (f function) applyAt(former bool, doc []byte, i int, buf []byte) value {
	if f == noFunction {
		return valueAt(doc, i, buf)
	}
	half := cap(buf) / 2
	return f.applyBy(former, valueAt(doc, i, buf[:0:half]), buf[half:half])
}

// sizeOf returns the number of elements in an array, members in an object, characters in a string, or bytes
// in $value. For any other value, the result is missing.
func sizeOf(v value, buf []byte) value {
	n := 0
	switch v.kind {
	case kindWhole:
		n = len(v.data)
	case kindText:
		for _, c := range v.data {
			if utf8.RuneStart(c) {
				n++
			}
		}
	case kindArray:
		for i, more := firstElement(v.data, 0); more; i, more = nextEntry(v.data, i) {
			n++
		}
	case kindObject:
		for i, more := skipSpace(v.data, 1), true; more && at(v.data, i) == '"'; n++ {
			colon := skipSpace(v.data, skipValue(v.data, i))
			i, more = nextEntry(v.data, skipSpace(v.data, colon+1))
		}
	default:
		return value{}
	}
	return numberOf(strconv.AppendInt(buf, int64(n), 10))
}

// appendCall appends the text of the function with the given argument.
func (f function) appendCall(dst, argument []byte) []byte {
	if f >= functionSecond {
		return fmt.Appendf(dst, "time(%s, %q)", argument, timeUnits[f-functionSecond])
	}
	return fmt.Appendf(dst, "%s(%s)", functionNames[f], argument)
}
