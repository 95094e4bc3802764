package parquet

import (
	"encoding/base64"
	"errors"
	"time"
)

// Arrow's writers, and so pandas and Polars, keep a copy of Arrow's schema in the footer. It has the types that
// Parquet lacks.

const arrowSchemaKey = "ARROW:schema"

// arrowType is what Arrow's schema says of a leaf.
type arrowType struct {
	unit time.Duration // 0 = it is no duration
	bits int64         // of an integer; otherwise 0
	// extension names the type that a program has defined for the leaf, or for a field above it.
	extension, parameters []byte
}

// The numbers of the fields and types in Arrow's Message.fbs and Schema.fbs.
const (
	messageHeader = 2
	schemaFields  = 1
	fieldTypeKind = 2
	fieldType     = 3
	fieldChildren = 5
	fieldMetadata = 6
	entryKey      = 0
	entryValue    = 1
	durationUnit  = 0
	integerBits   = 0
	kindInteger   = 2
	kindDuration  = 18
)

var (
	arrowTimeUnits = []time.Duration{time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}
	errArrowSchema = errors.New("the Arrow schema is malformed")
)

// arrowTypes returns the type of each leaf of an Arrow schema, depth first.
func arrowTypes(encoded string) ([]arrowType, error) {
	message, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	s := &arrowSchema{data: message}
	root := int64(4) // after the length, before which present writers put a marker
	if s.number(0, 4) == 0xffffffff {
		root += 4
	}
	s.addLeaves(s.follow(s.field(s.follow(s.field(s.follow(root), messageHeader)), schemaFields)), arrowType{}, 0)
	return s.leaves, s.err
}

// arrowSchema walks a FlatBuffer. Its methods take and return positions in it, where 0 is what is absent.
type arrowSchema struct {
	data   []byte
	err    error
	visits int // bounds the work, since tables can share their children
	leaves []arrowType
}

// number reads an unsigned integer of so many bytes.
func (s *arrowSchema) number(at int64, size int) int64 {
	if at < 0 || at > int64(len(s.data)-size) {
		s.err = errArrowSchema
		return 0
	}
	return littleEndian(s.data[at : at+int64(size)])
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
func (s *arrowSchema) addLeaves(fields int64, parent arrowType, depth int) bool {
	if fields == 0 {
		return false
	}
	count := s.number(fields, 4)
	for i := int64(0); i < count && s.err == nil; i++ {
		if s.visits++; s.visits > len(s.data) || depth > maxDepth || len(s.leaves) > maxColumns {
			s.err = errArrowSchema
			break
		}
		f := s.follow(fields + 4 + 4*i)
		t := s.typeOf(f, parent)
		if !s.addLeaves(s.follow(s.field(f, fieldChildren)), t, depth+1) {
			s.leaves = append(s.leaves, t)
		}
	}
	return count > 0
}

// typeOf returns the type of a field, which keeps its parent's extension unless it has its own.
func (s *arrowSchema) typeOf(field int64, t arrowType) arrowType {
	t.unit, t.bits = s.unitOf(field), s.bitsOf(field)
	entries := s.follow(s.field(field, fieldMetadata))
	for i := int64(0); entries != 0 && i < s.number(entries, 4) && s.visits <= len(s.data); i++ {
		s.visits++
		entry := s.follow(entries + 4 + 4*i)
		switch string(s.text(entry, entryKey)) {
		case "ARROW:extension:name":
			t.extension = s.text(entry, entryValue)
		case "ARROW:extension:metadata":
			t.parameters = s.text(entry, entryValue)
		}
	}
	return t
}

// text returns the start of a string in a table. No name or parameter that is understood is longer.
func (s *arrowSchema) text(table, number int64) []byte {
	const longest = 100
	at := s.follow(s.field(table, number))
	size := s.number(at, 4)
	if at == 0 || s.err != nil {
		return nil
	}
	rest := s.data[at+4:]
	return rest[:min(size, longest, int64(len(rest)))]
}

func (s *arrowSchema) hasKind(field, kind int64) bool {
	at := s.field(field, fieldTypeKind)
	return at != 0 && s.number(at, 1) == kind
}

func (s *arrowSchema) bitsOf(field int64) int64 {
	if !s.hasKind(field, kindInteger) {
		return 0
	}
	if at := s.field(s.follow(s.field(field, fieldType)), integerBits); at != 0 {
		return s.number(at, 4)
	}
	return 0
}

func (s *arrowSchema) unitOf(field int64) time.Duration {
	if !s.hasKind(field, kindDuration) {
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
