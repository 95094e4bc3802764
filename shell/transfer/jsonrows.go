package transfer

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/internal/textfile"
)

// jsonRows reads the objects of a JSON file.
type jsonRows struct {
	jsonFramer
	typed   typedJSON
	members memberReader
	columns map[string]*column // by name; emptied when full, for files in which names are data
	row     row
	// begun is set after the first document. isFrame says that this is the only one so far, and looks like a data frame.
	begun, isFrame bool
}

// maxName bounds the name of a member, which can become a sort key.
const maxName = 1 << 16

func newJSONRows(in *textfile.Reader, m *mapper) *jsonRows {
	return &jsonRows{jsonFramer: jsonFramer{in: in, warnings: &m.warnings}, typed: typedJSON{m: m}, columns: map[string]*column{}}
}

func (r *jsonRows) atEnd() error {
	if r.skipped {
		return errors.New("the file has nothing but comments")
	}
	return nil
}

func (r *jsonRows) next() (*row, error) {
	if err := r.jsonFramer.next(); err != nil {
		if r.isFrame && errors.Is(err, io.EOF) {
			r.warnings.add(0, wholeFrameWarning)
		}
		return nil, err
	}
	if r.doubtAt > 0 {
		r.typed.m.countedSince(countsUnindentedJSON)
	}
	r.row = row{line: r.line, text: r.text, cells: r.row.cells[:0], json: true}
	err := r.fault
	if err == nil {
		err = checkEncoding(r.in, r.text)
	}
	if err == nil {
		err = r.members.each(r.text, r.add)
	}
	r.isFrame = !r.begun && r.array == 0 && r.row.looksLikeFrame(r.typed.m.KeyPrefix == "")
	r.begun = true
	if err == nil {
		err = r.makePlain()
	}
	if err == nil && r.typed.m.KeyPrefix != "" {
		err = r.soleWrapper()
	}
	if err != nil {
		return nil, malformed(r.line, r.text, err)
	}
	return &r.row, nil
}

func (r *jsonRows) add(name string, text []byte) error {
	const kept, longest = 4096, 100
	c := r.columns[name]
	if c == nil {
		if c = newColumn(name); len(r.columns) == kept {
			clear(r.columns)
		}
		if len(name) <= longest {
			r.columns[name] = c
		}
	}
	r.row.cells = append(r.row.cells, cell{column: c, text: text})
	return nil
}

// memberReader parses objects, and reuses its memory for the next.
type memberReader struct {
	decoder jsontext.Decoder
	seen    map[string]bool
}

// lenient defers two checks to the values that are used. The text beside b64 may be invalid, and the
// search for repeated names takes memory for each.
var lenient = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}

func eachMember(object []byte, f func(name string, value []byte) error) error {
	return new(memberReader).each(object, f)
}

// each calls f for the members of an object, in their order. The values alias the object.
func (m *memberReader) each(object []byte, f func(name string, value []byte) error) error {
	if len(object) == 0 || object[0] != '{' {
		return errors.New("it is not a JSON object; --format names another format")
	}
	if clear(m.seen); m.seen == nil {
		m.seen = map[string]bool{}
	}
	d := &m.decoder
	d.Reset(bytes.NewBuffer(object), lenient...)
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != '}' {
		var name string
		if name, err = m.name(); err != nil {
			break
		}
		var value jsontext.Value
		if value, err = d.ReadValue(); err == nil {
			end := int(d.InputOffset())
			err = f(name, object[end-len(value):end])
		}
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return plainJSONError(err)
}

func (m *memberReader) name() (string, error) {
	quoted, err := m.decoder.ReadValue()
	switch {
	case err != nil:
		return "", err
	case len(m.seen) == maxColumns:
		return "", errColumns
	case len(quoted) > maxName:
		return "", fmt.Errorf("the name of a field is longer than the limit of %d KiB", maxName>>10)
	}
	text, err := decodeJSON(quoted, false)
	name := string(text)
	if err == nil && m.seen[name] {
		err = fmt.Errorf("the field %.60q appears more than once", name)
	}
	m.seen[name] = true
	return name, err
}

// plainJSONError rewrites the errors of package jsontext for people who do not know it.
func plainJSONError(err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the object is not closed")
	}
	return fmt.Errorf("it is not valid JSON: %.200s", strings.TrimPrefix(syntax.Error(), "jsontext: "))
}

// decodeJSON returns the content of a string, and the compact text of any other value. With tagged,
// {"utf8":"…"} and {"b64":"…"} stand for bytes. Of those b64 takes precedence, because -o jsonl prints a
// lossy utf8 beside it.
func decodeJSON(text []byte, tagged bool) ([]byte, error) {
	if tagged && text[0] == '{' {
		switch plain, b64, mixed := bytesObject(text); {
		case mixed:
			return nil, errors.New(`an object with utf8 or b64 stands for bytes, and must have nothing but those strings; write other JSON of that kind as a string`)
		case b64 != nil:
			return decodeBase64(b64)
		case plain != nil:
			text = plain
		}
	}
	if leastDecoded(text) > maxCell+len(`""`) {
		return nil, errCellSize
	}
	if text[0] != '"' {
		b, err := jsontext.AppendFormat(nil, text, jsontext.PreserveRawStrings(true), jsontext.AllowDuplicateNames(true))
		return b, plainJSONError(err)
	}
	b, err := jsontext.AppendUnquote(make([]byte, 0, min(len(text), maxCell)), text)
	if err != nil { // replacing it would make different keys equal
		return nil, errors.New(`it has an unpaired surrogate or is not UTF-8; write bytes that are no text as {"b64":"…"}`)
	}
	return b, nil
}

func decodeBase64(quoted []byte) ([]byte, error) {
	if len(quoted) > 2*maxCell {
		return nil, errCellSize
	}
	digits, err := jsontext.AppendUnquote(nil, quoted)
	if err != nil {
		return nil, plainJSONError(err)
	}
	return base64.StdEncoding.AppendDecode([]byte{}, digits)
}

// bytesObject returns the quoted members of an object that has only the strings utf8 and b64. mixed
// says that it has one of those names, but is not such an object.
func bytesObject(object []byte) (plain, b64 []byte, mixed bool) {
	const usual = `{"utf8":"`
	if bytes.HasPrefix(object, []byte(usual)) && bytes.IndexByte(object[len(usual):], '"') == len(object)-len(usual)-len(`"}`) {
		return object[len(usual)-1 : len(object)-1], nil, false
	}
	named, other := false, false
	err := eachMember(object, func(name string, value []byte) error {
		switch named = named || name == "utf8" || name == "b64"; {
		case name == "utf8" && value[0] == '"':
			plain = value
		case name == "b64" && value[0] == '"':
			b64 = value
		default:
			other = true
		}
		return nil
	})
	if err != nil || other {
		return nil, nil, named
	}
	return plain, b64, false
}

func isBytesObject(object []byte) bool {
	plain, b64, _ := bytesObject(object)
	return plain != nil || b64 != nil
}

// countValues counts the values in valid JSON, as far as that can exceed maxBinValues.
func countValues(text []byte) (n int) {
	if len(text) < maxBinValues {
		return 0
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(text), lenient...)
	for token, err := d.ReadToken(); err == nil && n <= maxBinValues; token, err = d.ReadToken() {
		if kind := token.Kind(); kind != '}' && kind != ']' {
			n++
		}
	}
	return n
}
