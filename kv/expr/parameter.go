package expr

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"reflect"
	"strconv"
	"strings"
)

// FieldParameter is a parameter whose value must be converted to suit the JSON field that it is compared with or
// assigned to. No conversion takes place if the parameter is used with $hash_key, $sort_key or $value, or as a
// step of a path.
type FieldParameter struct {
	Value any
	// Convert converts Value for a field. After "in", it is called for each element of Value. members lists the
	// member names in the field's path.
	Convert func(members []string, value any) any
}

// unquoted yields the offset and value of each byte of text that is outside quotes.
func unquoted(text string) iter.Seq2[int, byte] {
	return func(yield func(int, byte) bool) {
		var quote byte
		for i := 0; i < len(text); i++ {
			switch c := text[i]; {
			case quote != 0 && c == '\\':
				i++
			case quote != 0 && c == quote:
				quote = 0
			case quote != 0:
			case c == '"' || c == '\'':
				quote = c
			case !yield(i, c):
				return
			}
		}
	}
}

// Parameters returns the number of parameters in the text of a filter or an update, which is the number of
// question marks outside quotes.
func Parameters(text string) (n int) {
	for _, c := range unquoted(text) {
		if c == '?' {
			n++
		}
	}
	return n
}

// SplitList splits text at the commas that are outside quotes and brackets, and trims whitespace from the
// items. Empty items are kept.
func SplitList(text string) (items []string) {
	start, depth := 0, 0
	for i, c := range unquoted(text) {
		switch {
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		case c == ',' && depth == 0:
			items = append(items, strings.TrimSpace(text[start:i]))
			start = i + 1
		}
	}
	return append(items, strings.TrimSpace(text[start:]))
}

// parameter parses a ? placeholder for a single value.
func (p *parser) parameter() constant {
	return nextParameter(p, func(arg any, adapt adapter) (constant, error) { return constantOf(adapt(arg)) })
}

// An adapter converts a parameter value to the representation of the field that it is used with.
type adapter func(any) any

func unchanged(value any) any { return value }

// unwrap returns the value of a parameter, and the adapter that converts the value for the given field.
func unwrap(arg any, field []step) (any, adapter) {
	wrapped, ok := arg.(FieldParameter)
	if !ok {
		return arg, unchanged
	}
	if len(field) == 0 {
		return wrapped.Value, unchanged
	}
	var members []string
	for _, s := range field {
		if s.index == byName {
			members = append(members, s.name)
		}
	}
	return wrapped.Value, func(value any) any { return wrapped.Convert(members, value) }
}

func nextParameter[T any](p *parser, convert func(any, adapter) (T, error)) (out T) {
	if p.taken == len(p.args) {
		p.failAt(p.pos, "parameter %d is missing", p.taken+1)
		return out
	}
	out, err := convert(unwrap(p.args[p.taken], p.field))
	if p.taken++; err != nil {
		p.failAt(p.pos, "parameter %d: %v", p.taken, err)
		return out
	}
	p.advance(1)
	return out
}

// constantOf copies a parameter into a constant. Strings and byte slices become strings, and any other value
// is converted with encoding/json.
func constantOf(arg any) (constant, error) {
	switch v := arg.(type) {
	case string:
		return textConstant([]byte(v)), nil
	case []byte:
		return textConstant(bytes.Clone(v)), nil
	case int:
		return jsonConstant(strconv.AppendInt(nil, int64(v), 10)), nil
	case int64:
		return jsonConstant(strconv.AppendInt(nil, v, 10)), nil
	}
	source, err := json.Marshal(arg)
	if err != nil {
		return constant{}, err
	}
	return jsonConstant(source), nil
}

// constantsOf converts the parameter of "in ?" to a list of constants. It stops as soon as the list exceeds
// MaxValues.
func constantsOf(arg any, adapt adapter) (list []constant, err error) {
	// Convert the elements of a slice individually, because encoding the whole slice as JSON would not preserve
	// their bytes.
	if v := reflect.ValueOf(arg); v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 {
		list = make([]constant, min(v.Len(), MaxValues+1))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = constantOf(adapt(v.Index(i).Interface()))
		}
		return list, err
	}
	c, err := constantOf(arg)
	if err != nil {
		return nil, err
	}
	if c.kind != kindArray {
		return nil, errors.New(`"in ?" needs a list`)
	}
	for i, more := 1, c.source[1] != ']'; more && len(list) <= MaxValues; i, more = nextEntry(c.source, i) {
		list = append(list, jsonConstant(c.source[i:skipValue(c.source, i)]))
	}
	return list, nil
}
