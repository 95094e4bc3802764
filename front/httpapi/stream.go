package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// A request's memory covers the bytes of its records. As JSON, a text can be six times as long, so large answers are
// sent in pieces.

const (
	// pieceBytes of a long text are escaped at a time.
	pieceBytes = 4 << 10
	// streamedBytes of keys and values make an answer large.
	streamedBytes = 256 << 10
)

// stream sends an answer of JSON whose end is still being built.
type stream struct {
	w      http.ResponseWriter
	status int
	begun  bool
	broken bool // the client is gone
}

// send writes b, and returns it empty.
func (s *stream) send(b []byte) []byte {
	if !s.begun {
		s.begun = true
		s.w.Header().Set("Content-Type", "application/json")
		s.w.WriteHeader(s.status)
	}
	_, err := s.w.Write(b)
	s.broken = err != nil
	return b[:0]
}

// spill sends b once it is long enough, and returns what is left of it.
func (s *stream) spill(b []byte) []byte {
	if len(b) > answerReserve/2 {
		return s.send(b)
	}
	return b
}

// appendLongText appends valid UTF-8 as a string of JSON, and spills on the way.
func appendLongText[T string | []byte](s *stream, b []byte, text T) []byte {
	var quoted []byte
	b = append(b, '"')
	for len(text) > 0 && !s.broken {
		n := min(len(text), pieceBytes)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n++
		}
		quoted, _ = jsontext.AppendQuote(quoted[:0], text[:n]) // it fails only for invalid UTF-8
		b = append(s.spill(b), quoted[1:len(quoted)-1]...)
		text = text[n:]
	}
	return append(b, '"')
}

// listItem is an object with keys or values in the list of an answer.
type listItem interface {
	// size returns the bytes of its keys and values.
	size() int
	// split returns the item without its values that are texts, and those.
	split() (rest any, value, oldValue *string)
}

func (r resultJSON) size() int { return sizeOf(r.Value, r.ValueBase64) + len(r.Document) }

func (r resultJSON) split() (rest any, value, oldValue *string) {
	value, r.Value = r.Value, nil
	return r, value, nil
}

func (c changeJSON) size() int {
	return sizeOf(c.HashKey, c.HashKeyBase64) + sizeOf(c.SortKey, c.SortKeyBase64) +
		sizeOf(c.Value, c.ValueBase64) + len(c.Document) + sizeOf(c.OldValue, c.OldValueBase64) + len(c.OldDocument)
}

func (c changeJSON) split() (rest any, value, oldValue *string) {
	value, oldValue = c.Value, c.OldValue
	c.Value, c.OldValue = nil, nil
	return c, value, oldValue
}

func sizeOf(text *string, binary *[]byte) int {
	switch {
	case text != nil:
		return len(*text)
	case binary != nil:
		return len(*binary)
	}
	return 0
}

// writeList is writeJSON for an answer that may be large. answer points to a structure, and list to its field with the
// items, before which it has only numbers. The field may be empty afterwards.
func writeList[T listItem](w http.ResponseWriter, status int, answer any, list *[]T) {
	items, size := *list, 0
	for _, item := range items {
		size += item.size()
	}
	if size < streamedBytes {
		writeJSON(w, status, answer)
		return
	}
	*list = []T{}
	frame := appendOpenObject(nil, answer)
	start := bytes.IndexByte(frame, '[') + 1
	s, b := &stream{w: w, status: status}, bytes.Clone(frame[:start])
	for i := 0; i < len(items) && !s.broken; i++ {
		if i > 0 {
			b = append(b, ',')
		}
		b = s.spill(s.appendItem(b, items[i]))
	}
	b = append(b, frame[start:]...)
	s.send(append(b, "}\n"...))
}

func (s *stream) appendItem(b []byte, item listItem) []byte {
	rest, value, oldValue := item.split()
	b = appendOpenObject(b, rest)
	if value != nil {
		b = appendLongText(s, append(b, `,"value":`...), *value)
	}
	if oldValue != nil {
		b = appendLongText(s, append(b, `,"old_value":`...), *oldValue)
	}
	return append(b, '}')
}

// appendOpenObject appends a structure without its closing brace.
func appendOpenObject(b []byte, v any) []byte {
	out := bytes.NewBuffer(b)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false) // which would let documents grow too
	if err := encoder.Encode(v); err != nil {
		panic(err) // Documents have been checked. The status may have been sent, so the connection has to break.
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("}\n"))
}
