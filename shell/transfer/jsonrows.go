package transfer

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// jsonRows reads the objects of a JSON file.
type jsonRows struct {
	jsonFramer
	typed   typedJSON
	members memberReader
	columns map[string]*column // cache by name; cleared when full, for files that use data as member names
	order   []*column          // of the last row, which the next row usually repeats
	row     row
	// begun is true after the first document. isFrame is true if only one document has been read and it looks
	// like a pandas data frame.
	begun, isFrame bool
}

// maxName is the maximum length of a member name in bytes. A name can become a sort key.
const maxName = 1 << 16

func newJSONRows(in *textfile.Reader, m *mapper) *jsonRows {
	return &jsonRows{jsonFramer: jsonFramer{in: in, warnings: &m.warnings}, typed: typedJSON{m: m}, columns: map[string]*column{}}
}

func (r *jsonRows) next() (*row, error) {
	if err := r.jsonFramer.next(); err != nil {
		if !r.begun && r.skipped && errors.Is(err, io.EOF) {
			return nil, errors.New("the file contains only comments")
		}
		if r.isFrame && errors.Is(err, io.EOF) {
			r.warnings.add(0, warn.WholeDataFrame.New("the file is a single JSON object that looks like a whole data "+
				`frame, and would become one record; write it with orient="records"`))
		}
		return nil, err
	}
	if err := checkEncoding(r.in, textfile.Piece{Line: r.line, Text: r.text}); err != nil {
		return nil, err
	}
	r.row = row{line: r.line, text: r.text, cells: r.row.cells[:0], json: true}
	err := r.fault
	if err == nil {
		err = r.members.each(r.text, r.add)
	}
	r.isFrame = !r.begun && r.array == 0 && r.row.looksLikeFrame(r.typed.m.hasKeyColumn())
	if m := r.typed.m; !r.begun && !m.named() && r.row.isExported(m) {
		m.ownKeys, m.wholeExport = true, true
	}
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

// isExported reports whether a JSON row has the key in the form that only export writes.
func (r *row) isExported(m *mapper) bool {
	if m.Model == setting.ModelBins {
		return r.find("digest") != nil
	}
	key := r.find(m.key.folded)
	return key != nil && key.text[0] == '{' && isBytesObject(key.text)
}

func (r *jsonRows) add(name string, text []byte) error {
	i := len(r.row.cells)
	if i == len(r.order) || r.order[i].name != name {
		r.order = append(slices.Delete(r.order, i, len(r.order)), r.columnOf(name))
	}
	r.row.cells = append(r.row.cells, cell{column: r.order[i], text: text})
	return nil
}

func (r *jsonRows) columnOf(name string) *column {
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
	return c
}

// memberReader iterates over the members of JSON objects, reusing its memory from one object to the next.
type memberReader struct {
	decoder jsontext.Decoder
	input   bytes.Buffer
	// names holds the distinct names that the last object begins with, and seen is their set. Most objects of a file
	// have the same names in the same order, which then need neither decoding nor a check for duplicates.
	names []memberName
	seen  map[string]bool
}

type memberName struct{ quoted, text string }

// lenient disables the decoder's checks for invalid UTF-8 and duplicate names. Both checks are made later, and
// only on the values that are used. The decoder cannot make them, because a "utf8" member may contain invalid
// UTF-8 if a "b64" member accompanies it, and because detecting duplicates needs memory for every name.
var lenient = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}

func eachMember(object []byte, f func(name string, value []byte) error) error {
	return new(memberReader).each(object, f)
}

// each calls f for each member of object, in order. The values alias object.
func (m *memberReader) each(object []byte, f func(name string, value []byte) error) error {
	if len(object) == 0 || object[0] != '{' {
		return errors.New("it is not a JSON object; --format names another format")
	}
	if m.seen == nil {
		m.seen = map[string]bool{}
	}
	d := &m.decoder
	m.input = *bytes.NewBuffer(object)
	d.Reset(&m.input, lenient...)
	_, err := d.ReadToken()
	for i := 0; err == nil && d.PeekKind() != '}'; i++ {
		var name string
		if name, err = m.name(i); err != nil {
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

// name reads the name of the member with index i.
func (m *memberReader) name(i int) (string, error) {
	quoted, err := m.decoder.ReadValue()
	switch {
	case err != nil:
		return "", err
	case i < len(m.names) && m.names[i].quoted == string(quoted):
		return m.names[i].text, nil
	case i == maxColumns:
		return "", errColumns
	case len(quoted) > maxName:
		return "", fmt.Errorf("the name of a field is longer than the limit of %d KiB", maxName>>10)
	}
	for _, former := range m.names[i:] {
		delete(m.seen, former.text)
	}
	m.names = slices.Delete(m.names, i, len(m.names))
	text, err := decodeJSON(quoted, false)
	if err != nil {
		return "", err
	}
	if m.seen[string(text)] {
		return "", fmt.Errorf("the field %.60q appears more than once", text)
	}
	name := memberName{quoted: string(quoted)}
	name.text = name.quoted[1 : len(quoted)-1] // saves a copy, unless the name has escapes
	if name.text != string(text) {
		name.text = string(text)
	}
	m.names, m.seen[name.text] = append(m.names, name), true
	return name.text, nil
}

// appendCompact appends a value whose syntax is valid, without its white space. It rejects duplicate names, unpaired
// surrogates and, unless isUTF8 rules that out, invalid UTF-8.
func appendCompact(out, value []byte, isUTF8 bool) ([]byte, error) {
	if !isUTF8 || value[0] == '{' || value[0] == '[' || bytes.Contains(value, []byte(`\u`)) {
		return jsontext.AppendFormat(out, value, jsontext.PreserveRawStrings(true))
	}
	return append(out, value...), nil
}

// plainJSONError rewrites an error from package jsontext into a message suitable for users.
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

// decodeJSON returns the content of a JSON string, or the compact text of any other JSON value. If tagged is
// true, {"utf8":"…"} and {"b64":"…"} are decoded as bytes. If both members are present, b64 is used, because
// -o jsonl prints a lossy utf8 member next to it.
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
	if err != nil { // replacing the invalid characters could make different keys equal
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

// bytesObject parses a JSON object that represents bytes. Such an object has a string member "utf8", a string
// member "b64", or both, and no other members. It returns the values of the two members, still quoted. The
// boolean is true if the object has a member with one of these names, but is not of the required form.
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

// countValues returns the number of values in valid JSON, for comparison with maxBinValues. It returns 0 if
// text is too short to exceed that limit, and stops counting once the limit is exceeded.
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

// leastDecoded returns a lower bound on the length of text after its backslash escapes are decoded. It allows an
// oversized cell to be rejected before memory is allocated for it.
func leastDecoded(text []byte) (n int) {
	for {
		plain := bytes.IndexByte(text, '\\')
		if plain < 0 {
			return n + len(text)
		}
		size := len(`\n`)
		if bytes.HasPrefix(text[plain:], []byte(`\x`)) {
			size = len(`\xHH`)
		} else if bytes.HasPrefix(text[plain:], []byte(`\u`)) {
			size = len(`\uHHHH`)
		}
		n, text = n+plain+1, text[min(len(text), plain+size):]
	}
}
