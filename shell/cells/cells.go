// Package cells converts keys and values to the cells of an exported table, and back.
//
// A cell contains its text unchanged, so that any program can read it. There are two exceptions. Bytes that the file
// cannot hold as text are written in base64, and the row's last cell lists their columns. In CSV, text that a
// spreadsheet would run as a formula gets an apostrophe.
package cells

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Base64Column is the name of the column that lists the cells of its row that are in base64. It also identifies a file
// as an export: unlike metadata, a column survives when another program edits the file. If a field has this name, the
// column's name gets leading underscores.
const Base64Column = "base64_columns"

// RecordColumns and OrderedColumns are the columns that precede Base64Column in an export of whole records.
var (
	RecordColumns  = []string{"hash_key", "sort_key", "value", "expires"}
	OrderedColumns = []string{"key", "value", "indexes", "partition_key", "partitions"}
)

// These columns follow RecordColumns in the export of a table whose expiries need them.
const (
	// PermanentColumn says whether a record has no expiry although its table has a default TTL.
	PermanentColumn = "permanent"
	// HashExpiresColumn has the expiry of the Redis hash that a record belongs to, and FieldExpiresColumn then has the
	// record's own expiry.
	HashExpiresColumn  = "hash_expires"
	FieldExpiresColumn = "field_expires"
)

// RecordColumnsWith returns RecordColumns, followed by the columns for permanent records and for hashes if requested.
func RecordColumnsWith(permanent, hashes bool) []string {
	names := slices.Clone(RecordColumns)
	if permanent {
		names = append(names, PermanentColumn)
	}
	if hashes {
		names = append(names, HashExpiresColumn, FieldExpiresColumn)
	}
	return names
}

// IsBase64Column reports whether import would take a column with this name for Base64Column.
func IsBase64Column(name string) bool { return strings.TrimLeft(name, "_") == Base64Column }

// HasEscapes reports whether import decodes backslash escapes in a CSV file with this header, because exports had
// escapes before they had Base64Column.
func HasEscapes(header []string) bool {
	return slices.Equal(header, RecordColumns) || slices.Equal(header, OrderedColumns)
}

// IsText reports whether b is valid UTF-8 without ASCII control characters other than tabs and line breaks.
func IsText(b []byte) bool {
	rest := b
	for ; len(rest) >= 8; rest = rest[8:] { // skip eight bytes at a time while none is below a space
		const ones = 0x0101010101010101
		if word := binary.LittleEndian.Uint64(rest); (word-' '*ones)&^word&(0x80*ones) != 0 {
			break
		}
	}
	for _, c := range rest {
		if c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			return false
		}
	}
	return utf8.Valid(b)
}

// Base64List builds the Base64Column cell of one row.
type Base64List []string

// Encode returns b in base64, and adds its column to the list.
func (l *Base64List) Encode(column string, b []byte) string {
	if quoted := strconv.Quote(column); column == "" || strings.ContainsAny(quoted, ` \`) {
		column = quoted
	}
	*l = append(*l, column)
	return base64.StdEncoding.EncodeToString(b)
}

// String returns the text of the cell.
func (l Base64List) String() string { return strings.Join(l, " ") }

// splitList returns the column names in a Base64Column cell.
func splitList(list string) (names []string) {
	for list != "" {
		name, rest, _ := strings.Cut(list, " ")
		if quoted, err := strconv.QuotedPrefix(list); err == nil && list[0] == '"' {
			name, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
			rest = strings.TrimPrefix(list[len(quoted):], " ")
		}
		names, list = append(names, name), rest
	}
	return names
}
