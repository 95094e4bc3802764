package typed

import (
	"fmt"
	"strconv"
	"time"
)

// Time is a time for the fields of documents that filters compare or indexes sort. Its JSON is a TimeKey.
//
// The JSON of a time.Time does not sort, because it has a zone and a varying number of decimals. A Time reads that form
// too, but such records sort rightly only once they are written again.
type Time struct{ time.Time }

// Now returns the present time by this machine's clock.
func Now() Time { return Time{time.Now().UTC()} }

// AppendText implements encoding.TextAppender. It fails outside the years 0 to 9999, which would not sort.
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
