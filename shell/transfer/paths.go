package transfer

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// A flag can refer to a value inside a JSON object by its path, as in user.id or items.0.sku.

// atPath returns the value at path as a new cell that is not part of the row, or nil if there is none. Member
// names may themselves contain dots.
func (r *row) atPath(path string) *cell {
	if !r.json || !strings.Contains(path, ".") {
		return nil
	}
	for i := range r.cells {
		c := &r.cells[i]
		if rest, ok := cutStep(path, c.name); ok && rest != "" {
			if text := valueAt(c.text, rest); text != nil {
				c.entered = true
				return &cell{column: &column{name: path}, text: text}
			}
		}
	}
	return nil
}

// cutStep removes name and the following dot from the start of path, ignoring case.
func cutStep(path, name string) (rest string, ok bool) {
	if len(path) < len(name) || !strings.EqualFold(path[:len(name)], name) {
		return "", false
	}
	if len(path) == len(name) {
		return "", true
	}
	return strings.CutPrefix(path[len(name):], ".")
}

// valueAt returns the value at path within valid JSON, or nil if there is none. Names are matched
// case-insensitively, but an exact match is preferred.
func valueAt(value []byte, path string) (found []byte) {
	if path == "" {
		return value
	}
	eachChild(value, func(name string, child []byte) bool {
		rest, ok := cutStep(path, name)
		if !ok {
			return true
		}
		inner, exact := valueAt(child, rest), strings.HasPrefix(path, name)
		if inner != nil && (found == nil || exact) {
			found = inner
		}
		return inner == nil || !exact
	})
	return found
}

// eachChild calls f with the members of an object, or with the elements of an array and their indexes, until
// f returns false. The children alias value, which must be valid JSON.
func eachChild(value []byte, f func(name string, child []byte) bool) {
	if value[0] != '{' && value[0] != '[' {
		return
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(value), lenient...)
	_, err := d.ReadToken()
	for i := 0; err == nil && d.PeekKind() != '}' && d.PeekKind() != ']'; i++ {
		name := strconv.Itoa(i)
		if value[0] == '{' {
			token, err := d.ReadToken()
			if err != nil {
				return
			}
			name = token.String()
		}
		var child jsontext.Value
		if child, err = d.ReadValue(); err == nil && !f(name, value[int(d.InputOffset())-len(child):d.InputOffset()]) {
			return
		}
	}
}

// soleChild returns the only member or element of a JSON value. child is nil if the value has no children or
// more than one.
func soleChild(value []byte) (name string, child []byte) {
	eachChild(value, func(n string, c []byte) bool {
		first := child == nil
		if name, child = n, c; !first {
			name, child = "", nil
		}
		return first
	})
	return name, child
}

// hasOneValue reports whether a JSON object or array contains just one scalar value, so that selecting it by
// a path loses no data.
func hasOneValue(value []byte) bool {
	_, child := soleChild(value)
	return child != nil && child[0] != '{' && child[0] != '['
}

// adviceOnPath returns advice to append to the error for a JSON object that was used as a key. The advice shows
// an example of a path to a value inside the object. The result is "" if the cell is not an object.
func adviceOnPath(c *cell) (advice string) {
	if c.text[0] == '{' {
		eachChild(c.text, func(name string, _ []byte) bool {
			advice = fmt.Sprintf("; a path such as %.60s.%.60s names a value inside it", c.name, name)
			return false
		})
	}
	return advice
}
