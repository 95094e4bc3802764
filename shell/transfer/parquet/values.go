package parquet

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"
)

// valueWriter appends a non-null value to dst as JSON. If it returns an error, the row is rejected.
type valueWriter func(dst []byte, v *parquetgo.Value) ([]byte, error)

// logicalTypeOf returns the logical type of a leaf, from either its LogicalType or its older ConvertedType
// annotation.
func logicalTypeOf(n *node) any {
	if n.LogicalType.Value != nil || !n.ConvertedType.Valid {
		return n.LogicalType.Value
	}
	millis, micros := format.TimeUnit{Value: &format.MilliSeconds{}}, format.TimeUnit{Value: &format.MicroSeconds{}}
	switch n.ConvertedType.V {
	case deprecated.UTF8, deprecated.Enum, deprecated.Json:
		return &format.StringType{}
	case deprecated.Decimal:
		return &format.DecimalType{Scale: n.Scale.V}
	case deprecated.Date:
		return &format.DateType{}
	case deprecated.TimeMillis:
		return &format.TimeType{Unit: millis}
	case deprecated.TimeMicros:
		return &format.TimeType{Unit: micros}
	case deprecated.TimestampMillis:
		return &format.TimestampType{IsAdjustedToUTC: true, Unit: millis}
	case deprecated.TimestampMicros:
		return &format.TimestampType{IsAdjustedToUTC: true, Unit: micros}
	case deprecated.Uint8, deprecated.Uint16, deprecated.Uint32, deprecated.Uint64:
		return &format.IntType{IsSigned: false}
	}
	return nil
}

// writerOf returns the valueWriter for a leaf, and whether that writer outputs base64-encoded bytes.
func writerOf(n *node) (write valueWriter, isBinary bool) {
	physical := n.Type.V
	isInteger, isBytes := physical == format.Int32 || physical == format.Int64, physical == format.ByteArray || physical == format.FixedLenByteArray
	if n.isConverted(deprecated.Interval) && physical == format.FixedLenByteArray && n.TypeLength.V == 12 {
		return appendInterval, false
	}
	switch t := logicalTypeOf(n).(type) {
	case *format.StringType, *format.EnumType, *format.JsonType:
		if isBytes {
			return appendString, false
		}
	case *format.UUIDType:
		if physical == format.FixedLenByteArray && n.TypeLength.V == 16 {
			return appendUUID, false
		}
	case *format.Float16Type:
		if physical == format.FixedLenByteArray && n.TypeLength.V == 2 {
			return appendFloat16, false
		}
	case *format.DecimalType:
		if isInteger || isBytes {
			return decimalWriter(int(t.Scale)), false
		}
	case *format.DateType:
		if isInteger {
			return timeWriter(24*time.Hour, time.DateOnly), false
		}
	case *format.TimeType:
		if isInteger {
			return timeOfDayWriter(t.Unit), false
		}
	case *format.TimestampType:
		if isInteger && t.IsAdjustedToUTC {
			return timeWriter(unitOf(t.Unit), toSeconds+fractionOf(t.Unit)+"Z"), false
		} else if isInteger {
			return timeWriter(unitOf(t.Unit), toSeconds+fractionOf(t.Unit)), false
		}
	case *format.IntType:
		if isInteger && !t.IsSigned {
			return appendUnsigned, false
		}
	}
	return appendPhysical, isBytes
}

func appendPhysical(dst []byte, v *parquetgo.Value) ([]byte, error) {
	switch v.Kind() {
	case parquetgo.Boolean:
		return strconv.AppendBool(dst, v.Boolean()), nil
	case parquetgo.Int32, parquetgo.Int64:
		return strconv.AppendInt(dst, integerOf(v), 10), nil
	case parquetgo.Int96: // a Spark or Hive timestamp: nanoseconds within the day, and the Julian day
		words := v.Int96()
		t := time.Unix((int64(words[2])-julianDayOf1970)*secondsPerDay, int64(words[1])<<32|int64(words[0]))
		return appendTime(dst, t, toSeconds+".000000000Z"), nil
	case parquetgo.Float:
		return appendFloat(dst, float64(v.Float()), 32), nil
	case parquetgo.Double:
		return appendFloat(dst, v.Double(), 64), nil
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.ByteArray()), '"'), nil
}

func integerOf(v *parquetgo.Value) int64 {
	if v.Kind() == parquetgo.Int32 {
		return int64(v.Int32())
	}
	return v.Int64()
}

func appendUnsigned(dst []byte, v *parquetgo.Value) ([]byte, error) {
	if v.Kind() == parquetgo.Int32 {
		return strconv.AppendUint(dst, uint64(v.Uint32()), 10), nil
	}
	return strconv.AppendUint(dst, v.Uint64(), 10), nil
}

func appendString(dst []byte, v *parquetgo.Value) ([]byte, error) {
	dst, err := jsontext.AppendQuote(dst, v.ByteArray())
	if err != nil {
		return dst, errors.New("it is not valid UTF-8")
	}
	return dst, nil
}

func appendUUID(dst []byte, v *parquetgo.Value) ([]byte, error) {
	b := v.ByteArray()
	return fmt.Appendf(dst, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
}

// appendFloat appends the shortest decimal that parses back to f. JSON has no numbers for NaN and the
// infinities. NaN, which marks a missing number, is written as null, and the infinities are written as strings.
func appendFloat(dst []byte, f float64, bits int) []byte {
	switch abs := math.Abs(f); {
	case math.IsNaN(f):
		return append(dst, "null"...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	case abs != 0 && (abs < 1e-6 || abs >= 1e21):
		return strconv.AppendFloat(dst, f, 'e', -1, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}

// appendFloat16 appends a half-precision float, which has a sign bit, 5 exponent bits and 10 fraction bits.
func appendFloat16(dst []byte, v *parquetgo.Value) ([]byte, error) {
	bits := binary.LittleEndian.Uint16(v.ByteArray())
	exponent, fraction := int(bits>>10&31), float64(bits&1023)
	f := math.Ldexp(1024+fraction, exponent-25)
	switch {
	case exponent == 0:
		f = math.Ldexp(fraction, -24)
	case exponent == 31 && fraction == 0:
		f = math.Inf(1)
	case exponent == 31:
		f = math.NaN()
	}
	return appendFloat(dst, math.Copysign(f, float64(int16(bits))), 32), nil
}

// maxDecimalDigits limits the cost of converting a decimal to text. It is far above the precision of any
// database.
const maxDecimalDigits = 1000

func decimalWriter(scale int) valueWriter {
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		n := new(big.Int)
		if v.Kind() == parquetgo.Int32 || v.Kind() == parquetgo.Int64 {
			n.SetInt64(integerOf(v))
		} else if b := v.ByteArray(); len(b) > 0 {
			if n.SetBytes(b); b[0] >= 0x80 { // two's complement
				n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
			}
		}
		if scale < 0 || scale > maxDecimalDigits || n.BitLen() > 4*maxDecimalDigits {
			return dst, fmt.Errorf("it is not a decimal of at most %d digits", maxDecimalDigits)
		}
		if n.Sign() < 0 {
			dst = append(dst, '-')
		}
		digits := n.Abs(n).String()
		digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
		if dst = append(dst, digits[:len(digits)-scale]...); scale > 0 {
			dst = append(append(dst, '.'), digits[len(digits)-scale:]...)
		}
		return dst, nil
	}
}

func unitOf(u format.TimeUnit) time.Duration {
	switch u.Value.(type) {
	case *format.MilliSeconds:
		return time.Millisecond
	case *format.MicroSeconds:
		return time.Microsecond
	}
	return time.Nanosecond
}

const toSeconds = "2006-01-02T15:04:05"

// fractionOf returns the time layout for fractional seconds in unit u. The width is fixed, so that a column's
// times sort chronologically when they are used as sort keys.
func fractionOf(u format.TimeUnit) string {
	return "." + strconv.FormatInt(int64(time.Second/unitOf(u)), 10)[1:]
}

// timeWriter returns a writer for times that are stored as a number of units since 1970.
func timeWriter(unit time.Duration, layout string) valueWriter {
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		switch n, perSecond := integerOf(v), int64(time.Second/unit); {
		case n == math.MaxInt64 || (perSecond == 0 && n == math.MaxInt32): // DuckDB's representation of infinity
			return append(dst, `"infinity"`...), nil
		case n == -math.MaxInt64 || perSecond == 0 && n == -math.MaxInt32:
			return append(dst, `"-infinity"`...), nil
		case perSecond == 0:
			return appendTime(dst, time.Unix(n*int64(unit/time.Second), 0), layout), nil
		default:
			return appendTime(dst, time.Unix(n/perSecond, n%perSecond*int64(unit)), layout), nil
		}
	}
}

func appendTime(dst []byte, t time.Time, layout string) []byte {
	return append(t.UTC().AppendFormat(append(dst, '"'), layout), '"')
}
