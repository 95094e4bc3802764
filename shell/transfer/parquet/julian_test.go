package parquet

import (
	"fmt"
	"testing"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/stretchr/testify/require"
)

// firstJulianDay is 0001-01-01 in the Julian calendar, in days since 1970.
const firstJulianDay = -719164

func TestSparksOldCalendarIsConverted(t *testing.T) {
	type row struct {
		ID    int32            `parquet:"id"`
		Day   int32            `parquet:"day,date"`
		At    int64            `parquet:"at,timestamp(microsecond)"`
		Int96 deprecated.Int96 `parquet:"int96"`
	}
	const noon = 12 * time.Hour
	rows := []row{{
		Day: firstJulianDay, At: firstJulianDay*secondsPerDay*1e6 + noon.Microseconds(),
		Int96: deprecated.Int96{2: firstJulianDay + julianDayOf1970},
	}}
	const converted, unchanged = "0001-01-01", "0000-12-30"
	for _, c := range []struct{ version, marker, dates, int96 string }{
		{"2.4.8", "", converted, converted},
		{"3.0.1", "", unchanged, converted},
		{"3.5.1", "", unchanged, unchanged},
		{"3.5.1", "legacyDateTime", converted, unchanged},
		{"4.0.0", "legacyINT96", unchanged, converted},
		{"", "", unchanged, unchanged},
	} {
		options := []parquetgo.WriterOption{parquetgo.KeyValueMetadata("org.apache.spark."+c.marker, "")}
		if c.version != "" {
			options = append(options, parquetgo.KeyValueMetadata("org.apache.spark.version", c.version))
		}
		want := fmt.Sprintf(`{"id":0,"day":"%s","at":"%[1]sT12:00:00.000000Z","int96":"%sT00:00:00.000000000Z"}`,
			c.dates, c.int96)
		require.Equal(t, []string{want}, read(write(t, rows, options...), documents), "%+v", c)
	}
}

func TestEveryJulianDayKeepsItsDate(t *testing.T) {
	day := int64(firstJulianDay)
	for year := 1; year <= 1582; year++ {
		lengths := []int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
		if year%4 == 0 {
			lengths[1]++
		}
		for month, length := range lengths {
			for d := 1; d <= length && day < firstGregorianDay; d, day = d+1, day+1 {
				want := time.Date(year, time.Month(month+1), d, 0, 0, 0, 0, time.UTC)
				if (day+calendarShift(day))*secondsPerDay != want.Unix() {
					t.Fatalf("day %d is not converted to %s", day, want)
				}
			}
		}
	}
	require.EqualValues(t, firstGregorianDay, day)
	require.Zero(t, calendarShift(firstGregorianDay))
	require.Zero(t, calendarShift(0))
}
