package transfer

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

// This file converts MongoDB's Extended JSON, in its canonical, relaxed and legacy forms, to plain JSON. Type
// wrappers that have no plain JSON equivalent, such as $regularExpression and $timestamp, are left unchanged.

// isWrapper reports whether value, which must be valid JSON, is an Extended JSON wrapper with a plain JSON
// equivalent.
func isWrapper(value []byte) bool {
	if !startsWithDollar(value) {
		return false
	}
	plain, _ := unwrap(value)
	return plain != nil
}

// isCompoundID reports whether c is a MongoDB _id that consists of several fields. Its compact JSON is used
// as the key. The order of the fields is preserved, because MongoDB treats IDs with a different order as
// different.
func isCompoundID(c *cell) bool { return c.folded == "_id" && c.text[0] == '{' && !isWrapper(c.text) }

// startsWithDollar reports whether text starts with an object whose first member name starts with $.
func startsWithDollar(text []byte) bool {
	rest, isObject := bytes.CutPrefix(text, []byte("{"))
	return isObject && bytes.HasPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte(`"$`))
}

// appendExtended appends value to dst with its Extended JSON wrappers replaced by plain values, in a single
// pass. value must be valid JSON. binary is true if the whole result is a base64 string that represents
// bytes.
func appendExtended(dst, value []byte) (out []byte, binary bool, err error) {
	d := jsontext.NewDecoder(bytes.NewBuffer(value), lenient...)
	var appendValue func() error
	appendValue = func() error {
		rest := bytes.TrimLeft(value[d.InputOffset():], " \t\r\n,:")
		wrapper := startsWithDollar(rest) && wrapperNames[firstName(rest)]
		if kind := d.PeekKind(); (kind == '{' || kind == '[') && !wrapper {
			return copyContainer(d, &dst, appendValue)
		}
		text, err := d.ReadValue()
		if err == nil && wrapper {
			if plain, isBytes := unwrap(text); plain != nil {
				text, binary = plain, isBytes && d.StackDepth() == 0
			}
		}
		dst = append(dst, text...)
		return err
	}
	err = appendValue()
	return dst, binary, err
}

var wrapperNames = map[string]bool{
	"$oid": true, "$symbol": true, "$uuid": true, "$undefined": true, "$date": true, "$binary": true, "$type": true,
	"$numberInt": true, "$numberLong": true, "$numberDouble": true, "$numberDecimal": true,
}

// firstName returns the first member name of a non-empty object, truncated to one byte more than the longest
// wrapper name.
func firstName(object []byte) string {
	_, rest, _ := bytes.Cut(object, []byte(`"`))
	name, _, _ := bytes.Cut(rest[:min(len(rest), len("$numberDecimal")+1)], []byte(`"`))
	return string(name)
}

// unwrap returns the plain JSON for an Extended JSON wrapper, or nil if object is not a wrapper.
func unwrap(object []byte) (plain []byte, binary bool) {
	name, inner := soleChild(object)
	switch quoted := inner != nil && inner[0] == '"'; name {
	case "$oid", "$symbol", "$uuid":
		if quoted {
			return inner, false
		}
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		if number, ok := plainNumber(inner); ok {
			return number, false
		}
		if string(inner) == `"NaN"` {
			return []byte("null"), false
		}
		if quoted { // an infinity
			return inner, false
		}
	case "$undefined":
		return []byte("null"), false
	case "$date":
		return plainDate(inner), false
	case "$binary":
		return plainBinary(valueAt(inner, "base64"), valueAt(inner, "subType"))
	case "":
		return plainBinary(valueAt(object, "$binary"), valueAt(object, "$type"))
	}
	return nil, false
}

// plainDate converts a $date to an RFC 3339 string, or to Unix milliseconds if RFC 3339 cannot represent its
// year.
func plainDate(value []byte) []byte {
	if value[0] == '"' {
		return value
	}
	if name, inner := soleChild(value); name == "$numberLong" {
		value = bytes.Trim(inner, `"`)
	}
	ms, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return nil
	}
	if text, err := time.UnixMilli(ms).UTC().MarshalJSON(); err == nil {
		return text
	}
	return strconv.AppendInt(nil, ms, 10)
}

// plainBinary converts a $binary value to a JSON string. A UUID is written in its usual hyphenated form, and
// other bytes in base64.
func plainBinary(base64, subtype []byte) (plain []byte, binary bool) {
	if base64 == nil || subtype == nil || base64[0] != '"' {
		return nil, false
	}
	if string(subtype) == `"04"` || string(subtype) == `"4"` {
		if b, err := decodeBase64(base64); err == nil && len(b) == 16 {
			return fmt.Appendf(nil, `"%x-%x-%x-%x-%x"`, b[:4], b[4:6], b[6:8], b[8:10], b[10:]), false
		}
	}
	return base64, true
}
