package parquet

import (
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// Parquet counts days in the Gregorian calendar. Spark 2, and later versions in their legacy mode, use the Julian
// calendar for dates before 1582-10-15. Without a conversion, the common placeholder 0001-01-01 would be read as
// 0000-12-30.

const (
	secondsPerDay   = 86400
	julianDayOf1970 = 2440588
	// firstGregorianDay is 1582-10-15, in days since 1970.
	firstGregorianDay = -141427
)

// applySparkCalendar converts the columns that Spark has written in its old calendar.
func (r *reader) applySparkCalendar(leaves []*node) {
	version, fromSpark := r.file.Lookup("org.apache.spark.version")
	_, oldDates := r.file.Lookup("org.apache.spark.legacyDateTime")
	_, oldInt96 := r.file.Lookup("org.apache.spark.legacyINT96")
	oldDates = oldDates || (fromSpark && version < "3.0.0")
	oldInt96 = oldInt96 || (fromSpark && version < "3.1.0")
	for _, leaf := range leaves {
		switch t := logicalTypeOf(leaf).(type) {
		case *format.DateType:
			if oldDates && leaf.Type.V == format.Int32 {
				leaf.write = julianWriter(leaf.write, 1)
			}
		case *format.TimestampType:
			if oldDates && leaf.Type.V == format.Int64 && t.IsAdjustedToUTC { // local timestamps are always Gregorian
				leaf.write = julianWriter(leaf.write, int64(24*time.Hour/unitOf(t.Unit)))
			}
		case nil:
			if oldInt96 && leaf.Type.V == format.Int96 {
				leaf.write = julianWriter(leaf.write, 0)
			}
		}
	}
}

// julianWriter returns a writer that converts a time from the Julian calendar and passes it to write. perDay is the
// number of the column's units in a day. It is not used for INT96, which stores the day separately.
func julianWriter(write valueWriter, perDay int64) valueWriter {
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		if v.Kind() == parquetgo.Int96 {
			words := v.Int96()
			words[2] += uint32(calendarShift(int64(words[2]) - julianDayOf1970))
			return write(dst, new(parquetgo.Int96Value(words)))
		}
		n := integerOf(v)
		day := n / perDay
		if n%perDay < 0 {
			day--
		}
		return write(dst, new(parquetgo.Int64Value(n+calendarShift(day)*perDay)))
	}
}

// calendarShift returns the number of days to add to a day since 1970, so that its Gregorian date equals its former
// Julian date. A Julian leap day that the Gregorian calendar lacks becomes 1 March.
func calendarShift(day int64) int64 {
	// Count from 1 March 4801 BC in the Julian calendar, so that each cycle of four years ends with its leap day.
	const firstYear, daysPerCycle = -4800, 4*365 + 1
	elapsed := day + julianDayOf1970 + 32082
	if day >= firstGregorianDay || elapsed < 0 {
		return 0
	}
	years := (4*elapsed + 3) / daysPerCycle
	sinceMarch := elapsed - years*daysPerCycle/4
	return time.Date(firstYear+int(years), time.March, 1+int(sinceMarch), 0, 0, 0, 0, time.UTC).Unix()/secondsPerDay - day
}
