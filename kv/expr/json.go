package expr

import "iter"

// JSON is the text of one valid JSON value, without surrounding whitespace. Code that applies raft log entries
// uses this type instead of encoding/json, whose results may change between Go versions.
type JSON []byte

// ParseJSON validates text and returns it as a JSON value. The levels argument is the maximum nesting depth of
// arrays and objects.
func ParseJSON(text []byte, levels int) (v JSON, ok bool) {
	if !isJSON(text, levels) {
		return nil, false
	}
	return JSON(text).valueFrom(skipSpace(text, 0)), true
}

func (v JSON) valueFrom(i int) JSON { return v[i:skipValue(v, i)] }

// IsNull reports whether the value is null.
func (v JSON) IsNull() bool { return at(v, 0) == 'n' }

// IsArray reports whether the value is an array.
func (v JSON) IsArray() bool { return at(v, 0) == '[' }

// IsObject reports whether the value is an object.
func (v JSON) IsObject() bool { return at(v, 0) == '{' }

// Text returns the unescaped contents of a JSON string. ok is false for any other value.
func (v JSON) Text() (text string, ok bool) {
	if at(v, 0) != '"' {
		return "", false
	}
	return string(unescape(nil, v[1:len(v)-1])), true
}

// Elements yields the elements of an array, and nothing for any other value.
func (v JSON) Elements() iter.Seq[JSON] {
	return func(yield func(JSON) bool) {
		for i, more := firstElement(v, 0); more; {
			element := v.valueFrom(i)
			if !yield(element) {
				return
			}
			i, more = entryAfter(v, i+len(element))
		}
	}
}

// Members yields the names and values of an object, and nothing for any other value.
func (v JSON) Members() iter.Seq2[string, JSON] {
	return func(yield func(string, JSON) bool) {
		for i := skipSpace(v, 1); v.IsObject() && at(v, i) == '"'; {
			name, _ := v.valueFrom(i).Text()
			i = checkName(v, i)
			member := v.valueFrom(i)
			if !yield(name, member) {
				return
			}
			i, _ = entryAfter(v, i+len(member))
		}
	}
}

// Numbers yields every number in the value, at any nesting depth.
func (v JSON) Numbers() iter.Seq[JSON] {
	return func(yield func(JSON) bool) {
		for i := 0; i < len(v); {
			isNumber := v[i] == '-' || isDigit(v[i])
			if isNumber && !yield(v.valueFrom(i)) {
				return
			}
			if isNumber || v[i] == '"' {
				i = skipValue(v, i)
			} else {
				i++
			}
		}
	}
}
