package transfer

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/shell/cells"
)

// This file writes and reads the marks: the columns that say what an expiry time alone cannot.

// Marks selects the marks that an export can have. A header or a file version must be chosen before the first record.
// The zero value selects none, so that the export of an ordinary table has only its records.
type Marks struct {
	// Permanent is for a table with a default TTL, and Hashes for a table in which Redis hashes expire.
	Permanent bool `json:"permanent,omitempty"`
	Hashes    bool `json:"hashes,omitempty"`
}

// columns returns the columns of an export of whole records, without cells.Base64Column.
func (m Marks) columns() []string {
	return cells.RecordColumnsWith(m.Permanent, m.Hashes)
}

// appendCells appends the cells of r's marks, in the order of their columns.
func (m Marks) appendCells(dst [][]byte, r *Record) [][]byte {
	if m.Permanent {
		dst = append(dst, strconv.AppendBool(nil, r.Permanent))
	}
	if m.Hashes {
		times := r.hashTimes()
		dst = append(dst, appendMarkTime(nil, times.Key), appendMarkTime(nil, times.Field))
	}
	return dst
}

func (r *Record) hashTimes() HashExpiry {
	if r.Hash == nil {
		return HashExpiry{}
	}
	return *r.Hash
}

// appendMarkTime appends t with its milliseconds, or nothing if t is zero.
func appendMarkTime(dst []byte, t time.Time) []byte {
	if t.IsZero() {
		return dst
	}
	return t.UTC().AppendFormat(dst, time.RFC3339Nano)
}

// appendJSONMarks appends a comma and a member for each mark that r has.
func appendJSONMarks(dst []byte, r *Record) []byte {
	if r.Permanent {
		dst = append(dst, `,"`+cells.PermanentColumn+`":true`...)
	}
	times := r.hashTimes()
	if !times.Key.IsZero() {
		dst = append(appendMarkTime(append(dst, `,"`+cells.HashExpiresColumn+`":"`...), times.Key), '"')
	}
	if !times.Field.IsZero() {
		dst = append(appendMarkTime(append(dst, `,"`+cells.FieldExpiresColumn+`":"`...), times.Field), '"')
	}
	return dst
}

// ownColumn returns the description of one of export's own columns.
func ownColumn(name string) Column {
	switch name {
	case "expires", cells.HashExpiresColumn, cells.FieldExpiresColumn:
		return Column{Name: name, Type: TimeColumn, Optional: true}
	case cells.PermanentColumn:
		return Column{Name: name, Type: BoolColumn, Optional: true}
	}
	return Column{Name: name}
}

// HashExpiry holds the expiry times of a Redis hash and of one of its fields.
type HashExpiry = hashexpiry.Times

// readMarks adds the marks of a row to its record. The marks only explain the record's expiry. They have no effect if
// someone has changed that expiry, in the file or with a flag.
func (m *mapper) readMarks(r *row, record *Record) error {
	if !m.format.isJSON() && !m.wholeExport { // other tables may have columns with these names
		return nil
	}
	permanent, permanentErr := m.readPermanent(r)
	key, keyErr := m.readMarkTime(r, m.hashExpires)
	field, fieldErr := m.readMarkTime(r, m.fieldExpires)
	record.Permanent = permanent && record.Expires.IsZero()
	isField := len(record.HashKey) > 0 && len(record.SortKey) > 0
	if times := (HashExpiry{Key: key, Field: field}); isField && !key.IsZero() {
		if times.Earlier().Sub(record.Expires).Abs() <= time.Second { // a spreadsheet may round the times
			record.Hash = new(times)
		}
	}
	return cmp.Or(permanentErr, keyErr, fieldErr)
}

func (m *mapper) readPermanent(r *row) (bool, error) {
	c, text, err := r.takeWord(m.permanent)
	if text == "" || err != nil {
		return false, err
	}
	permanent, err := strconv.ParseBool(strings.ToLower(text))
	if err != nil {
		return false, fmt.Errorf("%s: %q is neither true nor false; --ignore_columns leaves it out", c.name, text)
	}
	return permanent, nil
}

func (m *mapper) readMarkTime(r *row, w *wanted) (time.Time, error) {
	c, text, err := r.takeWord(w)
	if text == "" || err != nil {
		return time.Time{}, err
	}
	t, _, err := m.forDate(c, text).readExactTime(text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s: %w", c.name, err)
	}
	return t, nil
}

// takeWord combines take and word.
func (r *row) takeWord(w *wanted) (*cell, string, error) {
	c, err := r.take(w)
	if err != nil {
		return nil, "", err
	}
	text, err := r.word(c)
	return c, text, err
}
