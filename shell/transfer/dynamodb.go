package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"

	"github.com/go-json-experiment/json/jsontext"
)

// attributeKinds maps each DynamoDB type descriptor to the possible first bytes of its JSON value.
var attributeKinds = map[string]string{"S": `"`, "N": `"`, "B": `"`, "BOOL": "tf", "NULL": "t", "M": "{", "L": "[", "SS": "[", "NS": "[", "BS": "["}

var errNoAttribute = errors.New(`it is not a value of DynamoDB such as {"S":"text"} or {"N":"3"}`)

func fitsKind(kind string, first byte) bool {
	return bytes.IndexByte([]byte(attributeKinds[kind]), first) >= 0
}

// isAttribute reports whether value, which must be valid JSON, is a DynamoDB attribute such as {"S":"text"}.
func isAttribute(value []byte) bool {
	kind, inner := soleChild(value)
	return inner != nil && fitsKind(kind, inner[0])
}

// isItem reports whether object is non-empty and all its members are DynamoDB attributes.
func isItem(object []byte) (all bool) {
	eachChild(object, func(_ string, value []byte) bool {
		all = isAttribute(value)
		return all
	})
	return all
}

// appendAttribute converts a DynamoDB attribute to plain JSON and appends it to dst. Sets become arrays, and
// binary values stay in base64.
func appendAttribute(dst, attribute []byte) (out []byte, binary bool, err error) {
	a := attributeReader{d: jsontext.NewDecoder(bytes.NewBuffer(attribute), lenient...), out: dst}
	kind, err := a.attribute()
	return a.out, kind == "B", err
}

// attributeReader converts DynamoDB attributes to plain JSON in a single pass, at any nesting depth. Its
// input must be valid JSON.
type attributeReader struct {
	d   *jsontext.Decoder
	out []byte
}

func (a *attributeReader) attribute() (kind string, err error) {
	if open, err := a.d.ReadToken(); err != nil || open.Kind() != '{' {
		return "", errNoAttribute
	}
	name, err := a.d.ReadToken()
	if err != nil {
		return "", err
	}
	if kind = name.String(); !fitsKind(kind, byte(a.d.PeekKind())) {
		return "", errNoAttribute
	}
	if err := a.value(kind); err != nil {
		return "", err
	}
	if end, err := a.d.ReadToken(); err != nil || end.Kind() != '}' {
		return "", errNoAttribute
	}
	return kind, nil
}

func (a *attributeReader) value(kind string) error {
	switch kind {
	case "M", "L":
		return copyContainer(a.d, &a.out, func() error {
			_, err := a.attribute()
			return err
		})
	case "SS", "NS", "BS":
		return copyContainer(a.d, &a.out, func() error {
			if a.d.PeekKind() != '"' {
				return errNoAttribute
			}
			return a.value(kind[:1])
		})
	}
	text, err := a.d.ReadValue()
	switch {
	case err != nil:
		return err
	case kind == "NULL":
		text = []byte("null")
	case kind == "N":
		number, ok := plainNumber(text)
		if !ok {
			return fmt.Errorf("%.60s is not a number", text)
		}
		text = number
	}
	a.out = append(a.out, text...)
	return nil
}

// copyContainer reads the next object or array from d and appends it to out. It calls child to read and
// append each value.
func copyContainer(d *jsontext.Decoder, out *[]byte, child func() error) error {
	open, err := d.ReadToken()
	if err != nil {
		return err
	}
	kind := open.Kind()
	*out = append(*out, byte(kind))
	for first := true; d.PeekKind() != '}' && d.PeekKind() != ']'; first = false {
		if !first {
			*out = append(*out, ',')
		}
		if kind == '{' {
			name, err := d.ReadValue()
			if err != nil {
				return err
			}
			*out = append(append(*out, name...), ':')
		}
		if err := child(); err != nil {
			return err
		}
	}
	end, err := d.ReadToken()
	*out = append(*out, byte(end.Kind()))
	return err
}

// looseNumber matches a quoted number. It captures the minus sign, the integer digits without leading zeros,
// the fraction and the exponent.
var looseNumber = regexp.MustCompile(`^"(?:\+|(-))?0*(\d*)(?:(\.\d+)|\.)?([eE][+-]?\d+)?"$`)

// plainNumber converts a quoted number to a JSON number without losing digits. It returns false if quoted is
// not a number.
func plainNumber(quoted []byte) ([]byte, bool) {
	if len(quoted) < len(`"0"`) || quoted[0] != '"' {
		return nil, false
	}
	if bare := jsontext.Value(quoted[1 : len(quoted)-1]); bare.Kind() == '0' && bare.IsValid() {
		return bytes.TrimSpace(bare), true
	}
	parts := looseNumber.FindSubmatch(quoted)
	if parts == nil || !bytes.ContainsAny(quoted[:len(quoted)-len(parts[4])-1], "0123456789") {
		return nil, false
	}
	if len(parts[2]) == 0 {
		parts[2] = []byte("0")
	}
	return bytes.Join(parts[1:], nil), true
}
