package expr

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
)

// Parameters returns how many a filter or an update takes: its question marks outside quotes.
func Parameters(text string) (n int) {
	var quote byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quote != 0 && c == '\\':
			i++
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '"' || c == '\'':
			quote = c
		case c == '?':
			n++
		}
	}
	return n
}

// parameter takes a ? that stands for one value.
func (p *parser) parameter() constant { return nextParameter(p, constantOf) }

func nextParameter[T any](p *parser, convert func(any) (T, error)) (out T) {
	if p.taken == len(p.args) {
		p.failAt(p.pos, "parameter %d is missing", p.taken+1)
		return out
	}
	out, err := convert(p.args[p.taken])
	if p.taken++; err != nil {
		p.failAt(p.pos, "parameter %d: %v", p.taken, err)
		return out
	}
	p.advance(1)
	return out
}

// constantOf copies a parameter. Strings and byte slices are texts, and anything else is what encoding/json makes of it.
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

// constantsOf converts the parameter of "in ?", or as much of it as shows that it is too long.
func constantsOf(arg any) (list []constant, err error) {
	// The elements of a slice are converted one by one, since JSON would not keep their bytes.
	if v := reflect.ValueOf(arg); v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 {
		list = make([]constant, min(v.Len(), MaxValues+1))
		for i := 0; i < len(list) && err == nil; i++ {
			list[i], err = constantOf(v.Index(i).Interface())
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
