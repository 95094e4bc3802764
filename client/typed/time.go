package typed

import (
	"fmt"
	"strconv"
	"time"
)

// Time is a time type for document fields that are sorted or indexed. It is encoded in JSON in the format of TimeKey,
// whose text sorts chronologically. It can also decode the JSON of a time.Time.
//
// That JSON has a time zone and a variable number of decimals. Filters compare it correctly with a time, but an order
// or an index on such a field needs the function time.
type Time struct{ time.Time }

// Now returns the current time according to the local clock.
func Now() Time { return Time{time.Now().UTC()} }

// AppendText implements encoding.TextAppender. It fails for times outside the years 0 to 9999, which would
// not sort correctly.
func (t Time) AppendText(b []byte) ([]byte, error) {
	text := TimeKey(t.Time)
	if len(text) != len(timeLayout) {
		return nil, fmt.Errorf("the time %s is outside the years 0 to 9999", text)
	}
	return append(b, text...), nil
}

// MarshalText implements encoding.TextMarshaler.
func (t Time) MarshalText() ([]byte, error) { return t.AppendText(nil) }

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) {
	text, err := t.MarshalText()
	if err != nil {
		return nil, err
	}
	return strconv.AppendQuote(nil, string(text)), nil
}
