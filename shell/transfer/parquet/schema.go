package parquet

import (
	"fmt"

	"github.com/go-json-experiment/json/jsontext"
	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"
)

// Parquet stores each leaf of the schema as a separate column. Every value has two levels, from which the
// nesting is reconstructed. The definition level counts the optional and repeated fields on the value's path
// that are present. The repetition level identifies the repeated field on the path at which the value starts
// a new element, and 0 starts a new row.

// Limits on a schema, documented in docs/reference/limits.md.
const (
	maxDepth   = 64
	maxColumns = 32768
)

// node is a field in the schema tree.
type node struct {
	*format.SchemaElement
	children []*node
	leaves   []*node // the leaves under this field, or the field itself if it is a leaf
	// definition is the definition level at which this field is present. repetition is the repetition level at
	// which it repeats.
	definition, repetition int
	variant                bool   // see variant.go
	unknown                string // name of the field's type, if that type is not supported

	// The following fields are set only for leaves.
	column int
	cursor *cursor
	write  valueWriter
	binary bool
	// infinite is true once an infinity has been read.
	infinite bool
}

func (n *node) is(r format.FieldRepetitionType) bool { return n.RepetitionType.V == r }

func (n *node) isConverted(t deprecated.ConvertedType) bool {
	return n.ConvertedType.Valid && n.ConvertedType.V == t
}

// parseSchema builds the schema tree from the footer's depth-first list of fields.
func parseSchema(elements []format.SchemaElement) (*node, error) {
	columns := 0
	var parse func(parent *node, depth int) (*node, error)
	parse = func(parent *node, depth int) (*node, error) {
		switch {
		case len(elements) == 0:
			return nil, corrupt("its schema is incomplete")
		case depth > maxDepth:
			return nil, fmt.Errorf("the schema is nested deeper than the limit of %d levels", maxDepth)
		case columns == maxColumns:
			return nil, fmt.Errorf("the schema has more than the limit of %d columns", maxColumns)
		}
		n := &node{SchemaElement: &elements[0], definition: parent.definition, repetition: parent.repetition}
		if elements = elements[1:]; depth > 0 && !n.is(format.Required) {
			n.definition++
		}
		if depth > 0 && n.is(format.Repeated) {
			n.repetition++
		}
		if n.NumChildren.V <= 0 {
			if !n.Type.Valid {
				return nil, corrupt("the field " + n.Name + " has no type")
			}
			n.column, n.cursor, n.leaves, columns = columns, &cursor{}, []*node{n}, columns+1
			n.write, n.binary = writerOf(n)
		}
		names := map[string]bool{}
		for range n.NumChildren.V {
			child, err := parse(n, depth+1)
			if err != nil {
				return nil, err
			}
			if names[child.Name] {
				return nil, fmt.Errorf("the column %.60q appears more than once", child.Name)
			}
			names[child.Name], n.children, n.leaves = true, append(n.children, child), append(n.leaves, child.leaves...)
		}
		n.applyLogicalType()
		return n, nil
	}
	return parse(&node{}, 0)
}

// assembly assembles one row from its columns and writes it as JSON.
type assembly struct {
	out    []byte
	values int
	loaded []byte // buffer for the current value of a spooled column
	// fault, if not nil, is the reason for rejecting the row. The row's values are still consumed, so that the
	// next row can be read.
	fault error
}

// field writes the next occurrence of a field: null, a value, or an array of values if it is repeated.
func (a *assembly) field(n *node) error {
	if n.is(format.Repeated) {
		return a.repeat(n, '[', ']', func() error { return a.value(n) })
	}
	if present, err := a.isPresent(n); !present {
		a.out = append(a.out, "null"...)
		return err
	}
	return a.value(n)
}

// isPresent reports whether the next occurrence of a field has a value. If it does not, the occurrence is
// consumed.
func (a *assembly) isPresent(n *node) (bool, error) {
	if a.values++; a.values > maxRowValues {
		return false, errRowValues
	}
	if v, err := n.leaves[0].cursor.need(); err != nil || v.DefinitionLevel() >= n.definition {
		return err == nil, err
	}
	a.values += len(n.leaves) - 1
	for _, leaf := range n.leaves {
		if _, err := leaf.cursor.take(); err != nil {
			return false, err
		}
	}
	return false, nil
}

// repeat writes a repeated field between the given opening and closing brackets. It uses the callback to write
// each element.
func (a *assembly) repeat(n *node, open, end byte, element func() error) error {
	a.out = append(a.out, open)
	more, err := a.isPresent(n)
	for more {
		if a.values++; a.values > maxRowValues {
			return errRowValues
		}
		if err := element(); err != nil {
			return err
		}
		next, err := n.leaves[0].cursor.peek()
		if err != nil {
			return err
		}
		if more = next != nil && next.RepetitionLevel() >= n.repetition; more {
			a.out = append(a.out, ',')
		}
	}
	a.out = append(a.out, end)
	return err
}

// value writes the value of a field that is known to be present.
func (a *assembly) value(n *node) error {
	if n.cursor != nil {
		return a.leaf(n)
	}
	if n.variant {
		return a.variant(n)
	}
	if inner := n.children[0]; len(n.children) == 1 && inner.is(format.Repeated) {
		_, isList := n.LogicalType.Value.(*format.ListType)
		_, isMap := n.LogicalType.Value.(*format.MapType)
		switch {
		case (isMap || n.isConverted(deprecated.Map) || n.isConverted(deprecated.MapKeyValue)) && len(inner.children) == 2:
			return a.repeat(inner, '{', '}', func() error { return a.entry(inner.children[0], inner.children[1]) })
		case !isList && !n.isConverted(deprecated.List):
		case len(inner.children) == 1 && inner.Name != "array" && inner.Name != n.Name+"_tuple":
			return a.repeat(inner, '[', ']', func() error { return a.field(inner.children[0]) })
		default: // older writers repeat the element directly, without a wrapper group
			return a.field(inner)
		}
	}
	separator := byte('{')
	for _, child := range n.children {
		a.out, separator = append(a.out, separator), ','
		a.quote(child.Name)
		a.out = append(a.out, ':')
		if err := a.field(child); err != nil {
			return err
		}
	}
	a.out = append(a.out, '}')
	return nil
}

// entry writes one entry of a map. A non-string key is converted to a string that contains its JSON.
func (a *assembly) entry(key, value *node) error {
	from := len(a.out)
	if err := a.field(key); err != nil {
		return err
	}
	if text := string(a.out[from:]); a.fault == nil && text[0] != '"' {
		a.out = a.out[:from]
		a.quote(text)
	}
	a.out = append(a.out, ':')
	return a.field(value)
}

func (a *assembly) quote(name string) {
	if a.hasRoom(len(name)) {
		a.out, _ = jsontext.AppendQuote(a.out, name) // invalid UTF-8 is replaced, so the error can be ignored
	}
}

// hasRoom reports whether the row has not been rejected and has room for the given number of additional
// bytes. It rejects the row if the size limit would be exceeded.
func (a *assembly) hasRoom(bytes int) bool {
	if a.fault == nil && len(a.out)+bytes > maxRowBytes {
		a.fault = fmt.Errorf("it is larger than the limit of %d MiB", maxRowBytes>>20)
	}
	return a.fault == nil
}

// take consumes and returns the value of a leaf that is present. It returns nil if the row has been rejected
// or has no room for the value.
func (a *assembly) take(n *node) (*parquetgo.Value, error) {
	v, err := n.cursor.take()
	if err != nil {
		return nil, err
	}
	if v.IsNull() {
		return nil, corrupt("a required value is missing")
	}
	if spooled := n.cursor.spooled; spooled != nil {
		if !a.hasRoom(int(min(spooled.value.N, maxRowBytes+1))) {
			return nil, nil
		}
		if v, err = spooled.load(&a.loaded); err != nil {
			return nil, err
		}
	}
	size := 0
	if n.Type.V == format.ByteArray || n.Type.V == format.FixedLenByteArray {
		size = len(v.ByteArray())
	}
	if !a.hasRoom(size) {
		return nil, nil
	}
	return v, nil
}

func (a *assembly) leaf(n *node) error {
	v, err := a.take(n)
	if v == nil {
		return err
	}
	from := len(a.out)
	if a.out, err = n.write(a.out, v); err != nil {
		a.fault = fmt.Errorf("%.60s: %w", n.Name, err)
	} else if a.out[from] == '"' && n.isFloat() {
		n.infinite = true
	}
	return nil
}
