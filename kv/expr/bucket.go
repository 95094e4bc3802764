package expr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// A bucket rounds times down to a unit or a width, in a time zone.
type bucket struct {
	unit  function // noFunction if the bucket has a width
	width int64    // in seconds
	zone  zone
}

const (
	// bucketOrigin is Monday, 3 January 2000. Buckets of a width are counted from it, in the bucket's zone.
	bucketOrigin = (5*daysPer400Years + 2) * secondsPerDay
	maxWidth     = 366 * secondsPerDay
)

// of returns the start of the bucket that contains t, with the zone's offset. A plain date is taken to be in that zone.
func (b *bucket) of(t instant, isDate bool, buf []byte) (value, Fault) {
	offset := b.zone.offsetAt(t.seconds)
	local := instant{seconds: t.seconds}
	if !isDate {
		local.seconds += offset
	}
	if !local.valid() {
		return value{}, OutOfRange
	}
	if b.unit == noFunction {
		local.seconds -= ((local.seconds-bucketOrigin)%b.width + b.width) % b.width
	} else {
		local = local.roundedDown(b.unit)
	}
	start := b.zone.instantOf(local)
	// An hour that the clocks repeat is two buckets.
	second := instant{seconds: local.seconds - offset}
	if !isDate && b.unit < functionDay && b.width < secondsPerDay && b.zone.offsetAt(second.seconds) == offset {
		start = second
	}
	return start.textIn(b.zone.offsetAt(start.seconds), buf)
}

func (t *term) isZoned() bool { return t.tag == tagBucket && t.bucket.zone.name != "" }

// onLocalClock drops the offset of a bucket with a zone, so that its date and its parts are those in the zone.
func (t *term) onLocalClock() term {
	if !t.isZoned() {
		return *t
	}
	return operation(tagSubstring, *t, jsonTerm([]byte("1")), jsonTerm(strconv.AppendInt(nil, int64(secondLen), 10)))
}

var errMonthsInZone = errors.New("months are counted in UTC; add them to the time before it is rounded in a zone")

// textIn is like appendText, but writes the local time and its offset, if that is a whole number of minutes.
func (t instant) textIn(offset int64, buf []byte) (value, Fault) {
	local := instant{t.seconds + offset, t.nanos}
	switch {
	case !t.valid() || !local.valid():
		return value{}, OutOfRange
	case offset == 0 || offset%secondsPerMinute != 0:
		return textOf(t.appendText(buf)), NoFault
	}
	buf = local.appendText(buf)
	buf = append(buf[:len(buf)-len("Z")], "+00:00"...)
	text := buf[len(buf)-len("+00:00"):]
	if offset < 0 {
		text[0], offset = '-', -offset
	}
	putDigits(text[1:3], offset/secondsPerHour)
	putDigits(text[4:6], offset/secondsPerMinute%60)
	return textOf(buf), NoFault
}

// appendCall appends the text of the bucket with the given argument.
func (b *bucket) appendCall(dst, argument []byte) []byte {
	dst = fmt.Appendf(dst, "time(%s, ", argument)
	if b.unit == noFunction {
		dst = appendSeconds(dst, b.width)
	} else {
		dst = appendQuoted(dst, timeUnits[b.unit-functionSecond])
	}
	if b.zone.name != "" {
		dst = appendQuoted(append(dst, ", "...), b.zone.name)
	}
	return append(dst, ')')
}

// A zone lists the offsets of a time zone. It is part of the encoded term, so that the result of a write does not depend
// on the zone database of any server. The zero value is UTC.
type zone struct {
	name string
	// offsets[i] is in effect from starts[i], both in seconds. starts[0] is 0.
	starts, offsets []int64
}

const (
	// A zone lists its offsets until endOfZones. A later year has those of the last listed year with the same calendar.
	endOfZones = 2100
	// maxOffsets is about twice the number that any zone has.
	maxOffsets = 1024
)

// loadZone copies a zone from this machine's database.
func loadZone(name string) (zone, error) {
	location, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return zone{}, fmt.Errorf(`unknown time zone %.60q; use a name such as "Europe/Berlin" or "UTC"`, name)
	}
	z := zone{name: name}
	for t := time.Unix(-unixEpoch, 0).In(location); t.Year() < endOfZones; {
		_, offset := t.Zone()
		if len(z.offsets) == 0 || z.offsets[len(z.offsets)-1] != int64(offset) {
			z.starts, z.offsets = append(z.starts, t.Unix()+unixEpoch), append(z.offsets, int64(offset))
		}
		_, end := t.ZoneBounds()
		switch {
		case end.IsZero():
			return z, nil
		case end.After(t):
			t = end
		default: // ZoneBounds ends a leap year one day early
			t = t.Add(24 * time.Hour)
		}
	}
	return z, nil
}

// offsetAt returns the offset from UTC at an instant, both in seconds.
func (z *zone) offsetAt(seconds int64) int64 {
	if len(z.starts) == 0 {
		return 0
	}
	if seconds >= daysBeforeYear(endOfZones)*secondsPerDay {
		year, _, _ := instant{seconds: seconds}.date()
		listed := int64(endOfZones - 1)
		for calendarOf(listed) != calendarOf(year) {
			listed--
		}
		seconds -= (daysBeforeYear(year) - daysBeforeYear(listed)) * secondsPerDay
	}
	next, _ := slices.BinarySearch(z.starts, seconds+1)
	return z.offsets[max(next-1, 0)]
}

// calendarOf is equal for years that begin on the same day of the week, and have the same length.
func calendarOf(year int64) [2]int64 {
	return [2]int64{daysBeforeYear(year) % 7, daysBeforeYear(year+1) - daysBeforeYear(year)}
}

// instantOf returns the first instant at which the zone's clocks show the local time. A time that they skip has the offset
// from before the change.
func (z *zone) instantOf(local instant) instant {
	before, after := z.offsetAt(local.seconds-secondsPerDay), z.offsetAt(local.seconds+secondsPerDay)
	if z.offsetAt(local.seconds-before) != before && z.offsetAt(local.seconds-after) == after {
		return instant{local.seconds - after, local.nanos}
	}
	return instant{local.seconds - before, local.nanos}
}

func (b *bucket) appendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, byte(b.unit)), uint64(b.width))
	dst = appendCount(appendBlock(dst, []byte(b.zone.name)), len(b.zone.starts))
	for i, start := range b.zone.starts {
		dst = binary.AppendUvarint(dst, uint64(start-b.zone.starts[max(i-1, 0)]))
		dst = binary.AppendUvarint(dst, uint64(b.zone.offsets[i]+secondsPerDay))
	}
	return dst
}

func (d *decoder) bucket() *bucket {
	b := &bucket{unit: function(d.count(0, int(endOfFunctions-1))), width: int64(d.count(0, maxWidth))}
	d.require((b.unit == noFunction && b.width > 0) || (b.unit >= functionSecond && b.width == 0))
	b.zone.name = string(d.Field())
	start := int64(0)
	for range d.count(0, maxOffsets) {
		start += int64(d.UpTo(endOfSeconds))
		b.zone.starts = append(b.zone.starts, start)
		b.zone.offsets = append(b.zone.offsets, int64(d.count(1, 2*secondsPerDay-1))-secondsPerDay)
	}
	return b
}
