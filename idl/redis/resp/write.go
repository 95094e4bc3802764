package resp

import (
	"strconv"
	"strings"
)

// Writer appends replies to a buffer. To write an aggregate, write its header and then its elements.
type Writer struct {
	Buf []byte
	// V3 selects RESP3. In RESP2, the types that RESP3 added are written as the equivalent older types.
	V3 bool
}

func (w *Writer) line(kind byte, text string) {
	w.Buf = append(append(append(w.Buf, kind), text...), '\r', '\n')
}

func (w *Writer) number(kind byte, n int64) {
	w.Buf = append(strconv.AppendInt(append(w.Buf, kind), n, 10), '\r', '\n')
}

// Status writes a simple string, which must not contain a line break.
func (w *Writer) Status(text string) { w.line('+', text) }

// OK writes the status reply "OK".
func (w *Writer) OK() { w.Status("OK") }

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

// Error writes an error reply, whose first word is the error code. Line breaks are replaced with spaces, so
// the text may safely include client input.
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

// Text writes a string that is meant to be displayed verbatim.
func (w *Writer) Text(s string) {
	if !w.V3 {
		w.String(s)
		return
	}
	const format = "txt:"
	w.number('=', int64(len(format)+len(s)))
	w.Buf = append(append(append(w.Buf, format...), s...), '\r', '\n')
}

// Null writes a null string.
func (w *Writer) Null() { w.null('$') }

// NullArray writes a null array.
func (w *Writer) NullArray() { w.null('*') }

func (w *Writer) null(kind byte) {
	if w.V3 {
		w.line('_', "")
	} else {
		w.line(kind, "-1")
	}
}

// Array writes the header of an array of n elements.
func (w *Writer) Array(n int) { w.number('*', int64(n)) }

// Map writes the header of a map of n entries. Each entry is a key followed by its value.
func (w *Writer) Map(n int) {
	if w.V3 {
		w.number('%', int64(n))
	} else {
		w.Array(2 * n)
	}
}

// Set writes the header of a set of n elements.
func (w *Writer) Set(n int) {
	if w.V3 {
		w.number('~', int64(n))
	} else {
		w.Array(n)
	}
}
