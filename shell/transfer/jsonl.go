package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

type jsonlWriter struct {
	out *bufio.Writer
	enc *json.Encoder
}

func newJSONLWriter(w io.Writer) *jsonlWriter {
	out := bufio.NewWriterSize(w, 1<<20)
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	return &jsonlWriter{out, enc}
}

// jsonRecord is a line of the file as it is written.
type jsonRecord struct {
	HashKey jsonBytes `json:"hash_key"`
	SortKey jsonBytes `json:"sort_key"`
	Value   jsonBytes `json:"value"`
	Expires time.Time `json:"expires,omitzero"`
}

// jsonBytes is {"utf8":"…"}, or {"b64":"…"} when the bytes are no text.
type jsonBytes []byte

// MarshalJSON writes the object.
func (b jsonBytes) MarshalJSON() ([]byte, error) {
	if utf8.Valid(b) {
		return json.Marshal(map[string]string{"utf8": string(b)})
	}
	return json.Marshal(map[string]string{"b64": base64.StdEncoding.EncodeToString(b)})
}

// parseBytes decodes a plain string or the object of jsonBytes. b64 takes precedence, because -o
// jsonl prints a lossy utf8 beside it.
func parseBytes(text []byte) ([]byte, error) {
	var plain string
	if json.Unmarshal(text, &plain) == nil && text[0] == '"' {
		return unaltered(plain, text)
	}
	var object struct {
		UTF8 *string `json:"utf8"`
		B64  *string `json:"b64"`
	}
	if json.Unmarshal(text, &object) == nil {
		switch {
		case object.B64 != nil:
			return base64.StdEncoding.DecodeString(*object.B64)
		case object.UTF8 != nil:
			return unaltered(*object.UTF8, text)
		}
	}
	return nil, errors.New(`it is neither a string nor {"utf8":"…"} nor {"b64":"…"}`)
}

// unaltered returns a decoded string unless it has more replacement characters than its source.
// encoding/json puts one for an unpaired surrogate, which would make different keys equal.
func unaltered(decoded string, source []byte) ([]byte, error) {
	n := strings.Count(decoded, "\ufffd")
	if n > 0 && n > bytes.Count(source, []byte("\ufffd"))+bytes.Count(bytes.ToLower(source), []byte(`\ufffd`)) {
		return nil, errors.New(`it has an unpaired surrogate; write bytes that are no text as {"b64":"…"}`)
	}
	return []byte(decoded), nil
}

func (w *jsonlWriter) Write(r Record) error {
	return w.enc.Encode(jsonRecord{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expires: r.Expires.UTC()})
}

func (w *jsonlWriter) Flush() error { return w.out.Flush() }
func (w *jsonlWriter) End() error   { return w.out.Flush() }

// lineReader reads lines and knows where it stands.
type lineReader struct {
	in     *bufio.Reader
	offset int64
	line   int64
}

// next returns the next line without its terminator, in memory that the caller may keep. A last
// line without a newline is accepted, but one cut short by a read error is not.
func (r *lineReader) next() ([]byte, error) {
	var text []byte
	for {
		part, err := r.in.ReadSlice('\n')
		text = append(text, part...)
		if len(text) > maxLine {
			return nil, fmt.Errorf("line %d is longer than %d bytes", r.line+1, maxLine)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if err != nil && (len(text) == 0 || !errors.Is(err, io.EOF)) {
			return nil, err
		}
		r.offset += int64(len(text))
		if r.line++; r.line == 1 {
			text = bytes.TrimPrefix(text, []byte("\ufeff")) // the byte order mark of files from Windows
		}
		return bytes.TrimRight(text, "\r\n"), nil
	}
}

type jsonlReader struct{ lineReader }

// Offset is the end of the last line read. For CSV that includes lines that are held back.
func (r *lineReader) Offset() int64 { return r.offset }

func (r *jsonlReader) Next() (Record, error) {
	for {
		text, err := r.next()
		if err != nil {
			return Record{}, err
		}
		if len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		record, err := parseJSON(text)
		if err != nil {
			return Record{}, &Malformed{Line: r.line, Text: shorten(string(text)), Cause: err}
		}
		return record, nil
	}
}

// parseJSON decodes one line. Missing and unknown fields are errors, because a misspelt field name
// would otherwise lose data silently.
func parseJSON(text []byte) (Record, error) {
	if !utf8.Valid(text) { // encoding/json would replace the bytes
		return Record{}, errors.New(`it is not UTF-8; write other bytes as {"b64":"…"}`)
	}
	var fields map[string]json.RawMessage
	var mistyped *json.UnmarshalTypeError
	if err := json.Unmarshal(text, &fields); errors.As(err, &mistyped) {
		return Record{}, errors.New("it is no JSON object")
	} else if err != nil {
		return Record{}, err
	}
	for _, needed := range []string{"hash_key", "sort_key", "value"} {
		if fields[needed] == nil {
			return Record{}, fmt.Errorf("it has no %s; its fields are %s", needed, quotedList(fields))
		}
	}
	var r Record
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if err := r.setField(name, fields[name]); err != nil {
			return Record{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	return r, nil
}

func quotedList(fields map[string]json.RawMessage) string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		names = append(names, strconv.Quote(name))
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// setField decodes one member. It relies on being called in the order of the names, so that expires
// takes precedence over ttl_seconds. A TTL counts from the time of reading.
func (r *Record) setField(name string, text []byte) (err error) {
	switch name {
	case "hash_key":
		r.HashKey, err = parseBytes(text)
	case "sort_key":
		r.SortKey, err = parseBytes(text)
	case "value":
		r.Value, err = parseBytes(text)
	case "expires":
		if json.Unmarshal(text, &r.Expires) != nil {
			err = errors.New("it is no time like 2030-01-31T12:00:00Z")
		}
	case "ttl_seconds":
		var seconds int32
		if json.Unmarshal(text, &seconds) != nil {
			return errors.New("it is no whole number of seconds")
		}
		if seconds > 0 && r.Expires.IsZero() { // expires comes first
			r.Expires = time.Now().Add(time.Duration(seconds) * time.Second)
		}
	case "partition", "error": // as scans show rows, and imports what was refused
	default:
		err = errors.New("no field is called so; known are hash_key, sort_key, value, expires and ttl_seconds")
	}
	return err
}
