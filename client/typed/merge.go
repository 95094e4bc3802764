package typed

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// Decoding a JSON document can lose data: a struct drops unknown members, and a float64 rounds large numbers. An update
// therefore compares three versions of each value:
//
//	stored   the record
//	before   the decoded record, encoded again
//	after    the function's result, encoded
//
// It applies the differences between before and after to stored, and keeps the rest of stored as it is.

// change applies an update's function to a record. It returns the function's result, and the bytes to store. An error
// of f is returned unchanged.
func (t *Table[V]) change(
	hashKey, sortKey string, stored []byte, found bool, f func(V, bool) (V, error),
) (value V, data []byte, err error) {
	var before []byte
	if found {
		if value, err = t.decode(hashKey, sortKey, bytes.Clone(stored)); err != nil { // f may modify the clone
			return value, nil, err
		}
		before, _ = t.codec.Marshal(value) // f may repair a value that cannot be encoded
		before = bytes.Clone(before)
	}
	if value, err = f(value, found); err != nil {
		return value, nil, err
	}
	after, err := t.encode(hashKey, sortKey, value)
	if err != nil {
		return value, nil, err
	}
	if data, err = t.merge(stored, before, after); err != nil {
		return value, nil, fmt.Errorf("update %s %q %q: %w: %w; use UpdateFields, a type that has all members of the "+
			"document, or Set to replace the document", t.raw.Name(), hashKey, sortKey, ErrCodec, err)
	}
	return value, data, nil
}

var errOverridden = errors.New("members that the type does not write would override the change when it is read")

// merge returns the bytes to store. Values that are not JSON are replaced.
func (t *Table[V]) merge(stored, before, after []byte) ([]byte, error) {
	if bytes.Equal(stored, before) {
		return after, nil
	}
	s := parseDocument(stored)
	b, a := parseDocument(before), parseDocument(after)
	if s == nil || b == nil || a == nil {
		return after, nil
	}
	// A type with its own UnmarshalJSON may derive an absent member from others. All its members are written then.
	for _, addsUnchanged := range []bool{false, true} {
		m := merger{addsUnchanged: addsUnchanged}
		if err := m.value(s, b, a); err != nil {
			return nil, err
		}
		if t.decodeAlike(m.out, after) {
			return m.out, nil
		}
	}
	return nil, errOverridden
}

// decodeAlike reports whether a reader with t's codec gets the same value from both documents.
func (t *Table[V]) decodeAlike(merged, after []byte) bool {
	got, gotErr := t.codec.Unmarshal(merged)
	want, wantErr := t.codec.Unmarshal(after)
	if gotErr != nil || wantErr != nil {
		return gotErr != nil && wantErr != nil
	}
	if reflect.DeepEqual(got, want) {
		return true
	}
	gotText, gotErr := t.codec.Marshal(got) // an empty slice and nil may encode alike
	wantText, wantErr := t.codec.Marshal(want)
	return gotErr == nil && wantErr == nil && sameJSON(gotText, wantText)
}

// sameJSON ignores the order of members, which a json.RawMessage keeps.
func sameJSON(x, y []byte) bool {
	a, errA := JSON[any]().Unmarshal(x)
	b, errB := JSON[any]().Unmarshal(y)
	return bytes.Equal(x, y) || (errA == nil && errB == nil && reflect.DeepEqual(a, b))
}

// A merger writes the merged document.
type merger struct {
	out           []byte
	addsUnchanged bool // also write unchanged members that the stored document lacks
}

// value appends the merged form of one value. before is nil if the type has omitted the stored value.
func (m *merger) value(stored, before, after *node) error {
	switch {
	case after.equals(before) && !m.addsUnchanged:
		m.out = append(m.out, stored.text...)
	case stored.isObject() && after.isObject() && before == nil:
		return m.object(stored, new(node), after)
	case stored.isObject() && after.isObject() && before.isObject():
		return m.object(stored, before, after)
	case stored.isArray() && after.isArray() && before != nil && before.isArray():
		return m.array(stored, before, after)
	case after.equals(before):
		m.out = append(m.out, stored.text...)
	default:
		m.out = append(m.out, after.text...)
	}
	return nil
}

func (m *merger) object(stored, before, after *node) error {
	m.out = append(m.out, '{')
	fields := fieldsOf(stored, before, after)
	present := map[string]bool{}
	for i, old := range stored.members {
		was, is := before.byName[fields[i]], after.byName[fields[i]]
		present[fields[i]] = true
		switch {
		case is != nil:
			m.name(old)
			if err := m.value(old.value, was, is); err != nil {
				return err
			}
		case was == nil: // the type does not know the member, or omits its value
			m.name(old)
			m.out = append(m.out, old.value.text...)
		}
	}
	for _, added := range after.members {
		if !present[added.name] && (m.addsUnchanged || !added.value.equals(before.byName[added.name])) {
			m.name(added)
			m.out = append(m.out, added.value.text...)
		}
	}
	m.out = append(m.out, '}')
	return nil
}

// fieldsOf returns the name under which the type encodes each stored member. encoding/json ignores case when it matches
// members to the fields of a struct. The keys of a map are all in before, so they match exactly.
func fieldsOf(stored, before, after *node) []string {
	var folded map[string]string
	fields := make([]string, len(stored.members))
	for i, old := range stored.members {
		fields[i] = old.name
		if before.byName[old.name] != nil || after.byName[old.name] != nil {
			continue
		}
		if folded == nil {
			folded = foldedNames(before, after)
		}
		if name, ok := folded[fold(old.name)]; ok {
			fields[i] = name
		}
	}
	return fields
}

// foldedNames maps the folded names of the objects' members to the first such name.
func foldedNames(objects ...*node) map[string]string {
	names := map[string]string{}
	for _, object := range objects {
		for _, m := range object.members {
			if _, taken := names[fold(m.name)]; !taken {
				names[fold(m.name)] = m.name
			}
		}
	}
	return names
}

func fold(name string) string { return strings.ToLower(strings.ToUpper(name)) }

func (m *merger) array(stored, before, after *node) error {
	known := min(len(stored.elements), len(before.elements)) // a Go array has a fixed length
	origins, err := traceElements(stored.elements[:known], before.elements[:known], after.elements)
	if err != nil {
		return err
	}
	m.out = append(m.out, '[')
	for i, element := range after.elements {
		m.separate()
		if origins[i] == noOrigin {
			m.out = append(m.out, element.text...)
		} else if err := m.value(stored.elements[origins[i]], before.elements[origins[i]], element); err != nil {
			return err
		}
	}
	for _, surplus := range stored.elements[known:] {
		m.separate()
		m.out = append(m.out, surplus.text...)
	}
	m.out = append(m.out, ']')
	return nil
}

func (m *merger) name(of member) {
	m.separate()
	m.out = append(append(m.out, of.quoted...), ':')
}

// separate appends a comma, unless an object or an array has just begun.
func (m *merger) separate() {
	if last := m.out[len(m.out)-1]; last != '{' && last != '[' {
		m.out = append(m.out, ',')
	}
}
