package parquet

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// durationWriter returns a writer for durations with the given unit. Parquet has no duration type.
// Arrow-based writers, such as pandas and Polars, store durations as plain integers and record the unit in
// the Arrow schema in the footer. The output is in ISO 8601 format, such as PT1.5S, which --ttl_column
// accepts.

func durationWriter(unit time.Duration) valueWriter {
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) { return appendDuration(dst, v.Int64(), unit), nil }
}

// appendDuration appends n times unit as an ISO 8601 duration. unit must be at most one second.
func appendDuration(dst []byte, n int64, unit time.Duration) []byte {
	sign, size := "", uint64(n)
	if n < 0 {
		sign, size = "-", -size
	}
	return fmt.Appendf(dst, `"%sPT%sS"`, sign, seconds(size, unit))
}

func seconds(n uint64, unit time.Duration) string {
	perSecond := uint64(time.Second / unit)
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%d.%09d", n/perSecond, n%perSecond*uint64(unit)), "0"), ".")
}

// appendInterval appends a Parquet INTERVAL (months u32 │ days u32 │ milliseconds u32) as an ISO 8601
// duration.
func appendInterval(dst []byte, v *parquetgo.Value) ([]byte, error) {
	b := v.ByteArray()
	dst = append(dst, `"P`...)
	for i, designator := range "MD" {
		if n := binary.LittleEndian.Uint32(b[4*i:]); n > 0 {
			dst = fmt.Appendf(dst, "%d%c", n, designator)
		}
	}
	return fmt.Appendf(dst, `T%sS"`, seconds(uint64(binary.LittleEndian.Uint32(b[8:])), time.Millisecond)), nil
}

// timeOfDayWriter returns a writer for times of day. Values outside the range of a day are written as
// durations, because fastparquet uses this type for durations.
func timeOfDayWriter(u format.TimeUnit) valueWriter {
	unit, asTime := unitOf(u), timeWriter(unitOf(u), "15:04:05"+fractionOf(u))
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		if n := integerOf(v); n < 0 || n >= int64(24*time.Hour/unit) {
			return appendDuration(dst, n, unit), nil
		}
		return asTime(dst, v)
	}
}
