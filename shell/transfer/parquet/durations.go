package parquet

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// Parquet has no type for durations. Arrow's writers, and so pandas and Polars, store them as plain integers, and
// keep their units in a copy of Arrow's schema in the footer. Durations are written as ISO 8601 has them, such as
// PT1.5S, which --ttl_column takes.

const arrowSchemaKey = "ARROW:schema"

// markDurations gives a writer of durations to the leaves that Arrow's schema calls so.
func markDurations(leaves []*node, metadata []format.KeyValue) {
	i := slices.IndexFunc(metadata, func(entry format.KeyValue) bool { return entry.Key == arrowSchemaKey })
	if i < 0 {
		return
	}
	// A program that rewrites a file may keep a schema that no longer fits it. The columns are readable without.
	units, err := arrowUnits(metadata[i].Value)
	if err != nil || len(units) != len(leaves) {
		return
	}
	for i, leaf := range leaves {
		_, isInteger := logicalTypeOf(leaf).(*format.IntType)
		if unit := units[i]; unit != 0 && leaf.Type.V == format.Int64 && (isInteger || logicalTypeOf(leaf) == nil) {
			leaf.write = func(dst []byte, v *parquetgo.Value) ([]byte, error) { return appendDuration(dst, v.Int64(), unit), nil }
		}
	}
}

// appendDuration writes n units, each of which is a second or less.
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

// appendInterval writes Parquet's INTERVAL: months u32 │ days u32 │ milliseconds u32.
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

// timeOfDayWriter writes what lies outside a day as a duration, for which fastparquet uses this type.
func timeOfDayWriter(u format.TimeUnit) valueWriter {
	unit, asTime := unitOf(u), timeWriter(unitOf(u), "15:04:05"+fractionOf(u))
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		if n := integerOf(v); n < 0 || n >= int64(24*time.Hour/unit) {
			return appendDuration(dst, n, unit), nil
		}
		return asTime(dst, v)
	}
}

// The numbers of the fields and types in Arrow's Message.fbs and Schema.fbs.
const (
	messageHeader = 2
	schemaFields  = 1
	fieldTypeKind = 2
	fieldType     = 3
	fieldChildren = 5
	durationUnit  = 0
	kindDuration  = 18
)

var (
	arrowTimeUnits = []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
	errArrowSchema = errors.New("the Arrow schema is malformed")
)

// arrowUnits returns the unit of each leaf of an Arrow schema, depth first; 0 = it is no duration.
func arrowUnits(encoded string) ([]time.Duration, error) {
	message, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	s := &arrowSchema{data: message}
	root := int64(4) // after the length, before which present writers put a marker
	if s.number(0, 4) == 0xffffffff {
		root += 4
	}
	s.addLeaves(s.follow(s.field(s.follow(s.field(s.follow(root), messageHeader)), schemaFields)), 0)
	return s.units, s.err
}

// arrowSchema walks a FlatBuffer. Its methods take and return positions in it, where 0 is what is absent.
type arrowSchema struct {
	data   []byte
	err    error
	visits int // bounds the work, since tables can share their children
	units  []time.Duration
}

// number reads an unsigned integer of so many bytes.
func (s *arrowSchema) number(at int64, size int) (n int64) {
	if at < 0 || at > int64(len(s.data)-size) {
		s.err = errArrowSchema
		return 0
	}
	for i, b := range s.data[at : at+int64(size)] {
		n |= int64(b) << (8 * i)
	}
	return n
}

// follow returns what an offset points to.
func (s *arrowSchema) follow(at int64) int64 {
	if at == 0 {
		return 0
	}
	return at + s.number(at, 4)
}

// field finds a field of a table. A table begins with the distance to a list of the offsets of its fields.
func (s *arrowSchema) field(table, number int64) int64 {
	if table == 0 {
		return 0
	}
	offsets, entry := table-int64(int32(s.number(table, 4))), 4+2*number
	if entry >= s.number(offsets, 2) || s.number(offsets+entry, 2) == 0 {
		return 0
	}
	return table + s.number(offsets+entry, 2)
}

// addLeaves visits a vector of fields, and reports whether it has any.
func (s *arrowSchema) addLeaves(fields int64, depth int) bool {
	if fields == 0 {
		return false
	}
	count := s.number(fields, 4)
	for i := int64(0); i < count && s.err == nil; i++ {
		if s.visits++; s.visits > len(s.data) || depth > maxDepth || len(s.units) > maxColumns {
			s.err = errArrowSchema
		} else if f := s.follow(fields + 4 + 4*i); !s.addLeaves(s.follow(s.field(f, fieldChildren)), depth+1) {
			s.units = append(s.units, s.unitOf(f))
		}
	}
	return count > 0
}

func (s *arrowSchema) unitOf(field int64) time.Duration {
	if kind := s.field(field, fieldTypeKind); kind == 0 || s.number(kind, 1) != kindDuration {
		return 0
	}
	at := s.field(s.follow(s.field(field, fieldType)), durationUnit)
	if at == 0 {
		return time.Millisecond
	}
	if n := s.number(at, 2); n < int64(len(arrowTimeUnits)) {
		return arrowTimeUnits[n]
	}
	return 0
}
