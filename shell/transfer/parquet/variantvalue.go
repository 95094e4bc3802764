package parquet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/variant"
)

// This file converts the binary encoding of a variant to JSON. The library is used only for scalars, because
// it limits neither the nesting depth of objects and arrays nor the number of members that share the same
// bytes.

var errVariant = errors.New("it is not a valid variant")

func basicType(encoded []byte) variant.BasicType { return variant.BasicType(encoded[0] & 3) }

// decode writes the value at the start of encoded as JSON. If it returns an error, the row is rejected.
func (v *variantAssembly) decode(encoded []byte, depth int) (err error) {
	v.values++
	switch {
	case len(encoded) == 0:
		return errVariant
	case depth > maxDepth:
		return fmt.Errorf("it is nested deeper than the limit of %d levels", maxDepth)
	case v.values > maxRowValues:
		return errRowValues
	case !v.hasRoom(0):
		return v.fault
	}
	switch basicType(encoded) {
	case variant.BasicObject:
		v.out = append(v.out, '{')
		err = v.children(encoded, depth)
		v.out = append(v.out, '}')
	case variant.BasicArray:
		v.out = append(v.out, '[')
		err = v.children(encoded, depth)
		v.out = append(v.out, ']')
	default:
		v.out, err = appendScalar(v.out, encoded)
	}
	return err
}

// children writes the members of an object or the elements of an array. The header byte gives the widths of
// the numbers in this layout:
//
//	header │ count │ the id of each name, in an object │ count+1 offsets │ values
func (v *variantAssembly) children(encoded []byte, depth int) error {
	header := int64(encoded[0])
	offsetSize := header>>2&3 + 1
	idSize, countSize := int64(0), 1+3*(header>>4&1)
	if basicType(encoded) == variant.BasicObject {
		idSize, countSize = header>>4&3+1, 1+3*(header>>6&1)
	}
	size := int64(len(encoded))
	ids := 1 + countSize
	count := littleEndian(encoded[1:min(ids, size)])
	offsets := ids + count*idSize
	values := offsets + (count+1)*offsetSize
	if values > size {
		return errVariant
	}
	for i := range count {
		if idSize > 0 {
			name, err := v.names.Lookup(int(littleEndian(encoded[ids+i*idSize:][:idSize])))
			if err != nil {
				return err
			}
			v.name(name)
		} else if i > 0 {
			v.out = append(v.out, ',')
		}
		start := values + littleEndian(encoded[offsets+i*offsetSize:][:offsetSize])
		if err := v.decode(encoded[min(start, size):], depth+1); err != nil {
			return err
		}
	}
	return nil
}

func littleEndian(b []byte) (n int64) {
	for i, digit := range b {
		n |= int64(digit) << (8 * i)
	}
	return n
}

// variantIntegers maps the scalar types that are stored as integers to their writers.
var variantIntegers = map[variant.PrimitiveType]valueWriter{
	variant.PrimitiveInt8:              appendPhysical,
	variant.PrimitiveInt16:             appendPhysical,
	variant.PrimitiveInt32:             appendPhysical,
	variant.PrimitiveInt64:             appendPhysical,
	variant.PrimitiveDate:              timeWriter(24*time.Hour, time.DateOnly),
	variant.PrimitiveTime:              timeWriter(time.Microsecond, "15:04:05.000000"),
	variant.PrimitiveTimestamp:         timeWriter(time.Microsecond, toSeconds+".000000Z"),
	variant.PrimitiveTimestampNTZ:      timeWriter(time.Microsecond, toSeconds+".000000"),
	variant.PrimitiveTimestampNanos:    timeWriter(time.Nanosecond, toSeconds+".000000000Z"),
	variant.PrimitiveTimestampNTZNanos: timeWriter(time.Nanosecond, toSeconds+".000000000"),
}

// appendScalar appends a variant scalar as JSON, in the same form as a column of that type.
func appendScalar(dst, encoded []byte) ([]byte, error) {
	s, err := variant.Decode(variant.Metadata{}, encoded)
	if err != nil {
		return dst, err
	}
	if write := variantIntegers[s.Type()]; write != nil {
		return write(dst, new(parquetgo.Int64Value(s.Int())))
	}
	switch s.Type() {
	case variant.PrimitiveNull:
		return append(dst, "null"...), nil
	case variant.PrimitiveTrue, variant.PrimitiveFalse:
		return appendPhysical(dst, new(parquetgo.BooleanValue(s.BoolValue())))
	case variant.PrimitiveFloat:
		return appendFloat(dst, s.FloatValue(), 32), nil
	case variant.PrimitiveDouble:
		return appendFloat(dst, s.FloatValue(), 64), nil
	case variant.PrimitiveString:
		return appendString(dst, new(parquetgo.ByteArrayValue([]byte(s.Str()))))
	case variant.PrimitiveBinary:
		return appendPhysical(dst, new(parquetgo.ByteArrayValue(s.Bytes())))
	case variant.PrimitiveUUID:
		id := s.UUIDValue()
		return appendUUID(dst, new(parquetgo.ByteArrayValue(id[:])))
	case variant.PrimitiveDecimal4, variant.PrimitiveDecimal8:
		return decimalWriter(int(s.Scale()))(dst, new(parquetgo.Int64Value(s.Int())))
	case variant.PrimitiveDecimal16:
		digits := s.Decimal16Value()
		slices.Reverse(digits[:])
		return decimalWriter(int(s.Scale()))(dst, new(parquetgo.ByteArrayValue(digits[:])))
	}
	return dst, fmt.Errorf("it has a value of the unknown type %d", s.Type())
}
