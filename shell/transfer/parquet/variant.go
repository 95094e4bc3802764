package parquet

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/format"
	"github.com/parquet-go/parquet-go/variant"
)

// This file reassembles variants. A variant holds a value of any type, like JSON. Its group has a metadata
// column with the names of all members, and a value column with the encoded value (variantvalue.go). A writer
// may also shred the variant: the parts that have the expected type are then stored in typed_value, in which
// each member or element is again a pair of value and typed_value.

func (n *node) child(name string) *node {
	for _, c := range n.children {
		if c.Name == name {
			return c
		}
	}
	return nil
}

func (n *node) isBytes() bool {
	return n != nil && n.cursor != nil && n.Type.V == format.ByteArray && !n.is(format.Repeated)
}

// listed returns the repeated group of a list field, or nil if the field is not a list.
func (n *node) listed() *node {
	if len(n.children) == 1 && n.children[0].is(format.Repeated) && len(n.children[0].children) == 1 {
		return n.children[0]
	}
	return nil
}

func (n *node) markVariant() {
	metadata := n.child("metadata")
	n.variant = metadata.isBytes() && n.isPair(metadata)
	if !n.variant {
		n.unknown = "VARIANT"
	}
}

// isPair reports whether group n is a valid pair of the fields "value" and "typed_value", which together store a
// value of Parquet's variant type. The group may have one additional child, which the caller passes as the
// argument. If the argument is nil, no additional child is allowed.
func (n *node) isPair(besides *node) bool {
	for _, c := range n.children {
		pairs := c.children
		if list := c.listed(); list != nil {
			pairs = list.children
		}
		switch {
		case c == besides, c.Name == "value" && c.isBytes():
		case c.Name != "typed_value", c.is(format.Repeated):
			return false
		case slices.ContainsFunc(pairs, func(p *node) bool { return p.is(format.Repeated) || !p.isPair(nil) }):
			return false
		}
	}
	return len(n.children) > 0
}

// maxVariantNames is the maximum size of a variant's metadata, in bytes. Each byte can need 24 bytes of
// memory when decoded.
const maxVariantNames = 1 << 20

// variantAssembly writes one variant as JSON.
type variantAssembly struct {
	*assembly
	column string
	names  variant.Metadata
}

func (a *assembly) variant(n *node) error {
	v := &variantAssembly{assembly: a, column: n.Name}
	metadata, err := v.bytes(n.child("metadata"))
	if err != nil {
		return err
	}
	if len(metadata) > maxVariantNames {
		v.reject(fmt.Errorf("its names are longer than the limit of %d MiB", maxVariantNames>>20))
	} else if v.names, err = variant.DecodeMetadata(metadata); err != nil {
		v.reject(err)
	}
	return v.element(n)
}

// reject rejects the row because of cause, unless cause is nil or the row has already been rejected.
func (v *variantAssembly) reject(cause error) {
	if v.fault == nil && cause != nil {
		v.fault = fmt.Errorf("%.60s: %w", v.column, cause)
	}
}

// has is like isPresent, but returns false if n is nil because the schema has no such field.
func (v *variantAssembly) has(n *node) (bool, error) {
	if n == nil {
		return false, nil
	}
	return v.isPresent(n)
}

// bytes consumes a leaf and returns a copy of its value, or nil if it has none.
func (v *variantAssembly) bytes(n *node) ([]byte, error) {
	if present, err := v.has(n); !present {
		return nil, err
	}
	value, err := v.take(n)
	if value == nil {
		return nil, err
	}
	return bytes.Clone(value.ByteArray()), nil
}

// element writes the value of a value/typed_value pair, or null if it has none.
func (v *variantAssembly) element(n *node) error {
	written, err := v.pair(n)
	if !written {
		v.out = append(v.out, "null"...)
	}
	return err
}

// pair writes the variant value that is stored in the "value" and "typed_value" fields of group n. It reports
// whether a value was present.
func (v *variantAssembly) pair(n *node) (bool, error) {
	if !n.variant { // the top-level variant is known to be present, and its metadata has been consumed
		if present, err := v.isPresent(n); !present {
			return false, err
		}
	}
	encoded, err := v.bytes(n.child("value"))
	if err != nil {
		return false, err
	}
	typed := n.child("typed_value")
	shredded, err := v.has(typed)
	switch {
	case err != nil, !shredded && len(encoded) == 0:
		return false, err
	case !shredded:
		v.reject(v.decode(encoded, 0))
		return true, nil
	case typed.cursor != nil:
		return true, v.leaf(typed)
	}
	if list := typed.listed(); list != nil {
		return true, v.repeat(list, '[', ']', func() error { return v.element(list.children[0]) })
	}
	return true, v.object(typed, encoded)
}

// object writes a variant object. It first writes the shredded members, which are stored as separate columns
// under the given node, and then the remaining members, which are encoded in the byte slice.
func (v *variantAssembly) object(typed *node, rest []byte) error {
	v.out = append(v.out, '{')
	for _, member := range typed.children {
		from := len(v.out)
		v.name(member.Name)
		written, err := v.pair(member)
		if err != nil {
			return err
		}
		if !written {
			v.out = v.out[:from]
		}
	}
	if len(rest) > 0 && basicType(rest) == variant.BasicObject {
		v.reject(v.children(rest, 0))
	} else if len(rest) > 0 {
		v.reject(errVariant)
	}
	v.out = append(v.out, '}')
	return nil
}

// name writes the name of the next member of the current object.
func (v *variantAssembly) name(name string) {
	if v.out[len(v.out)-1] != '{' {
		v.out = append(v.out, ',')
	}
	v.quote(name)
	v.out = append(v.out, ':')
}
