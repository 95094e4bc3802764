package aerospike

import (
	"encoding/binary"
	"strings"
)

// DetailLevel is the amount of error detail that a client requests. Each level includes the lower levels.
type DetailLevel uint8

// The levels of detail.
const (
	DetailNone DetailLevel = iota
	DetailSubcode
	DetailMessage
	DetailTrace
)

// info4DetailShift is the position of the two bits in Info4 that hold the DetailLevel.
const info4DetailShift = 5

// DetailLevel returns the level of detail that a request asks for.
func (m *Message) DetailLevel() DetailLevel { return DetailLevel(m.Info4 >> info4DetailShift & 3) }

// RaiseDetailLevel raises the detail level of a request to at least the given level.
func (m *Message) RaiseDetailLevel(level DetailLevel) {
	m.Info4 = m.Info4&^(3<<info4DetailShift) | byte(max(level, m.DetailLevel()))<<info4DetailShift
}

// Details provides additional information about a result code. It is the content of FieldErrorDetails.
type Details struct {
	// Subcode makes the result code more specific. Zero means that there is no subcode.
	Subcode uint8
	Message string
	// InExpression is true if an expression could not be compiled. A non-nil Text implies the same.
	InExpression bool
	// Text is the location of the error in an expression that was sent as text.
	Text *TextSpan
}

// TextSpan is a range of bytes in the text of an expression.
type TextSpan struct{ Offset, Length int }

// maxDetailMessage is the maximum length of a message. It keeps the encoded details within the 1,024 bytes
// that clients accept.
const maxDetailMessage = 960

// The keys of the MessagePack map that holds the details.
const (
	detailSubcode = 1
	detailMessage = 2
	detailTrace   = 3
)

// The keys of the trace, which is a nested map, followed by the values that Arion sends in it.
const (
	tracePhase    = 1
	traceLanguage = 8
	traceOffset   = 9
	traceLength   = 10

	phaseCompiling = 1
	languageText   = 2
)

// MessagePack's type bytes.
const (
	packFixMap = 0x80
	packUint32 = 0xce
	packStr16  = 0xda
)

// Encode encodes the parts of d that the given level includes. It returns nil if there are none.
func (d *Details) Encode(level DetailLevel) []byte {
	b := []byte{packFixMap}
	if level >= DetailSubcode && d.Subcode != 0 {
		b[0]++
		b = appendUint(b, detailSubcode, int(d.Subcode))
	}
	if level >= DetailMessage && d.Message != "" {
		text := strings.ToValidUTF8(d.Message[:min(len(d.Message), maxDetailMessage)], "")
		b[0]++
		b = binary.BigEndian.AppendUint16(append(b, detailMessage, packStr16), uint16(len(text)))
		b = append(b, text...)
	}
	if level >= DetailTrace && (d.InExpression || d.Text != nil) {
		b[0]++
		b = d.appendTrace(append(b, detailTrace))
	}
	if len(b) == 1 {
		return nil
	}
	return b
}

func (d *Details) appendTrace(b []byte) []byte {
	if d.Text == nil {
		return append(b, packFixMap|1, tracePhase, phaseCompiling)
	}
	b = append(b, packFixMap|4, tracePhase, phaseCompiling, traceLanguage, languageText)
	b = appendUint(b, traceOffset, d.Text.Offset)
	return appendUint(b, traceLength, d.Text.Length)
}

// appendUint appends a map entry whose value is a non-negative integer.
func appendUint(b []byte, key byte, value int) []byte {
	if value < packFixMap {
		return append(b, key, byte(value))
	}
	return binary.BigEndian.AppendUint32(append(b, key, packUint32), uint32(value))
}
