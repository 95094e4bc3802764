package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// A request reserves memory only for the raw bytes of its records. JSON escaping can make a string up to six
// times as long, so large responses are streamed in chunks.

const (
	// pieceBytes is the number of bytes of a long string that are escaped at a time.
	pieceBytes = 4 << 10
	// streamedBytes is the total size of keys and values at which a response is streamed.
	streamedBytes = 256 << 10
)

// stream sends a JSON response incrementally, while the rest of it is still being encoded.
type stream struct {
	w      http.ResponseWriter
	status int
	begun  bool
	broken bool // a write failed because the client disconnected
}

// send writes b to the client, preceded by the response headers on the first call. It returns b[:0] for
// reuse.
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

// spill flushes b to the client if it has grown large enough. It returns the buffer to continue appending to.
func (s *stream) spill(b []byte) []byte {
	if len(b) > answerReserve/2 {
		return s.send(b)
	}
	return b
}

// appendLongText appends text, which must be valid UTF-8, to b as a JSON string. It flushes b to s whenever b
// grows large.
func appendLongText[T string | []byte](s *stream, b []byte, text T) []byte {
	var quoted []byte
	b = append(b, '"')
	for len(text) > 0 && !s.broken {
		n := min(len(text), pieceBytes)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n++
		}
		quoted, _ = jsontext.AppendQuote(quoted[:0], text[:n]) // cannot fail: the text is valid UTF-8
		b = append(s.spill(b), quoted[1:len(quoted)-1]...)
		text = text[n:]
	}
	return append(b, '"')
}

// listItem is an element of a response's list that contains keys or values, and so may be large.
type listItem interface {
	// size returns the total size of the item's keys and values, in bytes.
	size() int
	// split returns the item's text values separately from the rest of the item, so that they can be streamed.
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

// writeList is like writeJSON, but streams the response if it is large. The answer argument must point to a
// struct, and the list argument must point to the struct field that holds the items. Only numeric fields may
// precede the list field. The list may be empty after the call.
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

// appendOpenObject appends the JSON encoding of the struct v to b, without the closing brace.
func appendOpenObject(b []byte, v any) []byte {
	out := bytes.NewBuffer(b)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false) // HTML escaping would inflate documents too
	if err := encoder.Encode(v); err != nil {
		panic(err) // Unreachable: documents were validated. The status may already be sent, so abort the connection.
	}
	return bytes.TrimSuffix(out.Bytes(), []byte("}\n"))
}
