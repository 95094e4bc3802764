package bins

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// People and files have values as JSON, from which they can be made again:
//
//	whole number, float, text, boolean    as they are; a float has a point or an exponent
//	list, map with text for all keys      array, object
//	bytes                                 {"b64":"…"}, with "type" if they are marked as a language's own
//	text that is no UTF-8                 {"b64":"…","type":3}
//	GeoJSON, HyperLogLog                  {"geo":"…"}, {"hll":"…"}
//	a float that JSON does not know       {"float":"NaN"}
//	ordered list, any other map           {"list":[…],"flags":1}, {"map":[[key,value],…],"flags":1}

// special lists the member names that mark a JSON object as one of the tagged forms above. A map
// with such a key is written as pairs, to avoid ambiguity.
var special = []string{"b64", "float", "geo", "hll", "list", "map"}

// maxJSONDepth bounds how deep values lie in each other.
const maxJSONDepth = 128

// ErrJSON marks JSON that is no value.
var ErrJSON = errors.New("invalid bin value")

// AppendJSON appends the value of a bin as JSON. It never fails: a malformed or too deeply nested
// value is written in the "b64" form with its particle type.
func AppendJSON(dst []byte, particle byte, data []byte) []byte {
	v := value{particle, data}
	if v.sound() {
		if out, ok := appendJSON(dst, v.packed(), maxJSONDepth); ok {
			return out
		}
	}
	return appendB64(dst, particle, data)
}

// sound says that a value has the length of its type, and is a list or a map where it says so.
func (v value) sound() bool {
	if v.particle != ParticleList && v.particle != ParticleMap {
		return v.fits()
	}
	whole, rest := cut(v.data)
	k := next(v.data).kind
	return whole != nil && len(rest) == 0 && (k == kindList || k == kindMap)
}

func appendB64(dst []byte, particle byte, data []byte) []byte {
	dst = base64.StdEncoding.AppendEncode(append(dst, `{"b64":"`...), data)
	if dst = append(dst, '"'); particle != ParticleBytes {
		dst = strconv.AppendUint(append(dst, `,"type":`...), uint64(particle), 10)
	}
	return append(dst, '}')
}

func appendText(dst []byte, text []byte) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(string(text)) // a string always encodes
	return append(dst, bytes.TrimSpace(b.Bytes())...)
}

// appendJSON converts the MessagePack value b, descending at most depth levels. If it returns
// false, the output is incomplete and must be discarded.
func appendJSON(dst, b []byte, depth int) ([]byte, bool) {
	h := next(b)
	switch h.kind {
	case kindNil:
		return append(dst, "null"...), true
	case kindFalse, kindTrue:
		return strconv.AppendBool(dst, h.kind == kindTrue), true
	case kindInteger:
		return strconv.AppendInt(dst, int64(h.number), 10), true
	case kindFloat:
		return appendJSONFloat(dst, math.Float64frombits(h.number)), true
	case kindText:
		if !utf8.Valid(h.text) {
			return appendB64(dst, ParticleString, h.text), true
		}
		return appendText(dst, h.text), true
	case kindBytes:
		return appendB64(dst, b[h.size-len(h.text)-1], h.text), true
	case kindGeo:
		return append(appendText(append(dst, `{"geo":`...), h.text), '}'), true
	case kindHLL:
		return append(base64.StdEncoding.AppendEncode(append(dst, `{"hll":"`...), h.text), `"}`...), true
	case kindList, kindMap:
		if depth == 0 {
			return dst, false
		}
		return appendJSONCollection(dst, b, h, depth-1)
	}
	return dst, false
}

// appendJSONFloat writes f so that it is read back as a float, even if it is a whole number.
func appendJSONFloat(dst []byte, f float64) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return append(strconv.AppendFloat(append(dst, `{"float":"`...), f, 'g', -1, 64), `"}`...)
	}
	text := strconv.FormatFloat(f, 'g', -1, 64)
	if !strings.ContainsAny(text, ".e") {
		text += ".0"
	}
	return append(dst, text...)
}

func appendJSONCollection(dst, b []byte, h head, depth int) ([]byte, bool) {
	items, rest := make([][]byte, h.count), b[h.size:]
	for i := range items {
		items[i], rest = cut(rest) // sound has checked the framing
	}
	begin, between, end := punctuation(h, items)
	dst = append(dst, begin...)
	for i, v := range items {
		if i > 0 {
			dst = append(dst, between[i%2]...)
		}
		var ok bool
		if dst, ok = appendJSON(dst, v, depth); !ok {
			return dst, false
		}
	}
	return append(dst, end...), true
}

// punctuation chooses the JSON form of a collection. It returns the opening text, the separators
// that precede even and odd items (a map's keys and values), and the closing text.
func punctuation(h head, items [][]byte) (begin string, between [2]string, end string) {
	if end = "]}"; h.flags != 0 {
		end = fmt.Sprintf(`],"flags":%d}`, h.flags)
	}
	switch {
	case h.kind == kindList && h.flags == 0:
		return "[", [2]string{",", ","}, "]"
	case h.kind == kindList:
		return `{"list":[`, [2]string{",", ","}, end
	case h.flags == 0 && textKeyed(items):
		return "{", [2]string{",", ":"}, "}"
	case len(items) == 0:
		return `{"map":[`, between, end
	}
	return `{"map":[[`, [2]string{"],[", ","}, "]" + end
}

// textKeyed says that a map can be an object: keys are text, and none says what an object is.
func textKeyed(items [][]byte) bool {
	for i := 0; i < len(items); i += 2 {
		h := next(items[i])
		if h.kind != kindText || !utf8.Valid(h.text) || slices.Contains(special, string(h.text)) {
			return false
		}
	}
	return true
}

// ParseJSON reads what AppendJSON writes. Null is no value, of ParticleNone.
func ParseJSON(text []byte) (particle byte, data []byte, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return 0, nil, fmt.Errorf("%w: %w", ErrJSON, err)
	}
	if rest := bytes.TrimSpace(text[d.InputOffset():]); len(rest) > 0 {
		return 0, nil, fmt.Errorf("%w: unexpected %.20q after the value; strings must be quoted", ErrJSON, rest)
	}
	packed, err := packJSON(nil, v)
	if err != nil {
		return 0, nil, err
	}
	out := unpacked(packed)
	return out.particle, out.data, nil
}

// packJSON appends a decoded JSON value as MessagePack. v must have been decoded with UseNumber,
// which preserves 64-bit integers and the difference between 1 and 1.0.
func packJSON(dst []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return append(dst, 0xc0), nil
	case bool:
		return append(dst, boolean(v).packed()...), nil
	case string:
		return appendTyped(dst, ParticleString, []byte(v)), nil
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return appendInteger(dst, n), nil
		}
		f, err := v.Float64()
		if err != nil || !strings.ContainsAny(v.String(), ".eE") {
			return nil, fmt.Errorf("%w: the number %s is out of range", ErrJSON, v)
		}
		return appendFloat(dst, f), nil
	case []any:
		return packAll(appendHead(dst, kindList, len(v), 0), v)
	case map[string]any:
		for _, name := range special {
			if _, ok := v[name]; ok {
				return packTagged(dst, name, v)
			}
		}
		var items []any
		for _, name := range slices.Sorted(maps.Keys(v)) {
			items = append(items, name, v[name])
		}
		return packAll(appendHead(dst, kindMap, len(v), 0), items)
	}
	return nil, ErrJSON
}

func packAll(dst []byte, items []any) (_ []byte, err error) {
	for _, item := range items {
		if dst, err = packJSON(dst, item); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

func packPairs(dst []byte, pairs []any) ([]byte, error) {
	var items []any
	for _, p := range pairs {
		pair, _ := p.([]any)
		if len(pair) != 2 {
			return nil, fmt.Errorf("%w: a map must be a list of [key,value] pairs", ErrJSON)
		}
		items = append(items, pair...)
	}
	return packAll(dst, items)
}

// tagOptions names the one further member that a tagged form may have. Its value is a byte.
var tagOptions = map[string]string{"b64": "type", "list": "flags", "map": "flags"}

// packTagged is packSpecial after a check that no member of v would be ignored.
func packTagged(dst []byte, tag string, v map[string]any) ([]byte, error) {
	option, hasOption := tagOptions[tag]
	for _, member := range slices.Sorted(maps.Keys(v)) {
		n, _ := v[member].(json.Number)
		_, err := strconv.ParseUint(string(n), 10, 8)
		if member != tag && (!hasOption || member != option || err != nil) {
			return nil, fmt.Errorf(`%w: %q cannot be combined with %q: %v; write a map with such keys as {"map":[[key,value],…]}`, ErrJSON, tag, member, v[member])
		}
	}
	return packSpecial(dst, tag, v)
}

// packSpecial reads an object that says by the name of a member what it is.
func packSpecial(dst []byte, name string, v map[string]any) ([]byte, error) {
	text, isText := v[name].(string)
	items, isList := v[name].([]any)
	switch {
	case name == "list" && isList:
		return packAll(appendHead(dst, kindList, len(items), byteOr(v["flags"], 0)), items)
	case name == "map" && isList:
		return packPairs(appendHead(dst, kindMap, len(items), byteOr(v["flags"], 0)), items)
	case !isText:
	case name == "geo":
		return appendTyped(dst, ParticleGeo, []byte(text)), nil
	case name == "float":
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return appendFloat(dst, f), nil
		}
	case name == "b64", name == "hll":
		data, err := base64.StdEncoding.DecodeString(text)
		particle := byteOr(v["type"], ParticleBytes)
		if name == "hll" {
			particle = ParticleHLL
		}
		if err == nil && int(particle) < len(textKinds) && textKinds[particle] != invalid {
			return appendTyped(dst, particle, data), nil
		}
	}
	return nil, fmt.Errorf("%w: %q cannot have the value %v", ErrJSON, name, v[name])
}

func byteOr(v any, otherwise byte) byte {
	n, _ := v.(json.Number)
	if i, err := strconv.ParseUint(string(n), 10, 8); err == nil {
		return byte(i)
	}
	return otherwise
}
