package parquet

import (
	"encoding/base64"
	"errors"
	"time"
)

// arrowSchemaKey is the footer key under which Arrow-based writers, such as pandas and Polars, store their
// Arrow schema. That schema includes types that Parquet cannot express.

const arrowSchemaKey = "ARROW:schema"

// arrowType is the type of a leaf column according to the Arrow schema.
type arrowType struct {
	unit time.Duration // unit of a duration; 0 for other types
	bits int64         // width of an integer; 0 for other types
	// extension is the name of the Arrow extension type of the leaf or of an enclosing field. parameters is
	// that type's metadata.
	extension, parameters []byte
}

// Field numbers and type codes from Arrow's Message.fbs and Schema.fbs.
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

// arrowTypes decodes a base64-encoded Arrow schema and returns the type of each leaf, in depth-first order.
func arrowTypes(encoded string) ([]arrowType, error) {
	message, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return nil, err
	}
	s := &arrowSchema{data: message}
	root := int64(4) // skip the length prefix; current writers put a marker before it
	if s.number(0, 4) == 0xffffffff {
		root += 4
	}
	s.addLeaves(s.follow(s.field(s.follow(s.field(s.follow(root), messageHeader)), schemaFields)), arrowType{}, 0)
	return s.leaves, s.err
}

// arrowSchema reads an Arrow schema from a FlatBuffer. Its methods take and return byte positions in the
// buffer, where 0 means absent.
type arrowSchema struct {
	data   []byte
	err    error
	visits int // limits the work, because FlatBuffer tables can share children
	leaves []arrowType
}

// number reads a little-endian unsigned integer from the buffer. The parameters are the integer's offset and
// size, both in bytes.
func (s *arrowSchema) number(at int64, size int) int64 {
	if at < 0 || at > int64(len(s.data)-size) {
		s.err = errArrowSchema
		return 0
	}
	return littleEndian(s.data[at : at+int64(size)])
}

// follow reads the relative offset stored at the given position, and returns the position that the offset points
// to.
func (s *arrowSchema) follow(at int64) int64 {
	if at == 0 {
		return 0
	}
	return at + s.number(at, 4)
}

// field returns the position of a field in a FlatBuffer table. A table starts with the distance to its
// vtable, which lists the offsets of its fields.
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

// addLeaves appends the leaves under a vector of fields to s.leaves, and reports whether the vector is
// non-empty.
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

// typeOf returns the type of a field, given the type t of the field's parent. If the field does not declare an
// Arrow extension type, it inherits the extension type of its parent.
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

// text returns a string field of a table, truncated to 100 bytes. No supported name or parameter is longer
// than that.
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
