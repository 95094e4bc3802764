package resp

import (
	"strconv"
	"strings"
)

// Writer appends replies to a buffer. An aggregate is its header, followed by its elements.
type Writer struct {
	Buf []byte
	// V3 selects version 3. In version 2 the types that it has added are written as older ones.
	V3 bool
}

func (w *Writer) line(kind byte, text string) {
	w.Buf = append(append(append(w.Buf, kind), text...), '\r', '\n')
}

func (w *Writer) number(kind byte, n int64) {
	w.Buf = append(strconv.AppendInt(append(w.Buf, kind), n, 10), '\r', '\n')
}

// Status writes a simple string, which must have no line break.
func (w *Writer) Status(text string) { w.line('+', text) }

// OK writes the usual status.
func (w *Writer) OK() { w.Status("OK") }

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

// Error writes an error, whose first word is its code. Line breaks become blanks, so the text may
// quote the client.
func (w *Writer) Error(text string) { w.line('-', oneLine.Replace(text)) }

// Int writes an integer.
func (w *Writer) Int(n int64) { w.number(':', n) }

// Bytes writes a bulk string.
func (w *Writer) Bytes(b []byte) {
	w.number('$', int64(len(b)))
	w.Buf = append(append(w.Buf, b...), '\r', '\n')
}

// String writes a bulk string.
func (w *Writer) String(s string) {
	w.number('$', int64(len(s)))
	w.Buf = append(append(w.Buf, s...), '\r', '\n')
}

// Text writes a string that is meant to be shown to people as it is.
func (w *Writer) Text(s string) {
	if !w.V3 {
		w.String(s)
		return
	}
	const format = "txt:"
	w.number('=', int64(len(format)+len(s)))
	w.Buf = append(append(append(w.Buf, format...), s...), '\r', '\n')
}

// Null writes the absence of a string.
func (w *Writer) Null() { w.null('$') }

// NullArray writes the absence of an array.
func (w *Writer) NullArray() { w.null('*') }

func (w *Writer) null(kind byte) {
	if w.V3 {
		w.line('_', "")
	} else {
		w.line(kind, "-1")
	}
}

// Array begins an array of n elements.
func (w *Writer) Array(n int) { w.number('*', int64(n)) }

// Map begins a map of n names, each followed by its value.
func (w *Writer) Map(n int) {
	if w.V3 {
		w.number('%', int64(n))
	} else {
		w.Array(2 * n)
	}
}

// Set begins a set of n elements.
func (w *Writer) Set(n int) {
	if w.V3 {
		w.number('~', int64(n))
	} else {
		w.Array(n)
	}
}
