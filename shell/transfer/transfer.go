// Package transfer writes records to files and reads them back: JSON, CSV, workbooks, Parquet and a compact binary form.
//
// An import is a pipeline:
//
//  1. Decode. Package textfile decompresses the input and converts it to UTF-8.
//  2. Split into rows: csvrows.go, jsonrows.go, sheetrows.go, and libraries.go for Parquet.
//  3. Decide the layout: the delimiter (delimiter.go), the header line (layout.go) and the columns (header.go). A
//     mapper (mapper.go) then converts each row to records of the table's model.
//  4. Check. A first pass over the input infers the types (survey.go) and checks the keys (keycheck.go). Whatever
//     would be a guess becomes a refusal, and a row that cannot be used becomes a *Malformed error.
//  5. Write. Package bulk reads the input again, with the types of the first pass.
//
// Binary exports and the RDB files of Redis yield records directly (binary.go, rdb.go). The package also defines the
// JSON form of the change feed (changes.go).
package transfer

import (
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
)

// Record is one record of a table. That of an ordered table has its key in HashKey.
type Record struct {
	HashKey, SortKey, Value []byte
	Expires                 time.Time // zero = never

	Bins    *client.BinRecord // only for the model bins, where it takes the place of keys and value
	Ordered *OrderedParts     // only for the model ordered
	// Hash is set for a field of a Redis hash that expires as a whole. Expires is then the earlier of its times.
	Hash *HashExpiry
	// Permanent exempts a record without Expires from the table's default TTL.
	Permanent bool
	// BeginsKey marks the first record of a key of a Redis snapshot, which replaces the stored key as a whole.
	BeginsKey bool
	// KeyGoesOn means that the reader already holds the next record of that key, which belongs in the same batch.
	KeyGoesOn bool
}

// SetHashExpiry makes r a field of a Redis hash that expires. Times that no record can store are reduced to
// hashexpiry.Latest, as a scan reports them.
func (r *Record) SetHashExpiry(times HashExpiry) {
	for _, t := range []*time.Time{&times.Key, &times.Field} {
		if t.After(hashexpiry.Latest) {
			*t = hashexpiry.Latest
		}
	}
	r.Hash, r.Expires = &times, times.Earlier()
}

// Format is the form of a file.
type Format string

// The forms.
const (
	JSONL   Format = "jsonl"   // an object per line, as -o jsonl prints rows; also read as an array
	CSV     Format = "csv"     // a header, then a record per line
	TSV     Format = "tsv"     // CSV that is written with tabs
	Binary  Format = "binary"  // see binary.go
	XLSX    Format = "xlsx"    // see tabular.go
	Parquet Format = "parquet" // see tabular.go
)

// The forms that can only be read.
const (
	Postgres Format = "postgres" // the text of PostgreSQL's COPY; see dumps.go
	MySQL    Format = "mysql"    // the text of SELECT INTO OUTFILE; see dumps.go
	DynamoDB Format = "dynamodb" // JSON with DynamoDB's type descriptors; see typedjson.go
	MongoDB  Format = "mongodb"  // MongoDB's Extended JSON; see typedjson.go
	RDB      Format = "rdb"
)

// ParseInputFormat is ParseFormat for a file that is to be read.
func ParseInputFormat(text string) (Format, error) {
	switch f := Format(strings.ToLower(text)); f {
	case Postgres, MySQL, DynamoDB, MongoDB, RDB:
		return f, nil
	}
	f, err := ParseFormat(text)
	if err != nil {
		return "", fmt.Errorf("unknown file format %q; the choices are jsonl, json, csv, tsv, binary, postgres, mysql, dynamodb, mongodb, xlsx, parquet and rdb", text)
	}
	return f, nil
}

// HasFooter reports whether a file ends with its index, so that a part of it can be neither read nor continued.
func (f Format) HasFooter() bool { return f == XLSX || f == Parquet }

func (f Format) hasBackslashes() bool { return f == Postgres || f == MySQL }

func (f Format) isJSON() bool { return f == JSONL || f == DynamoDB || f == MongoDB }

var formatsByEnding = map[string]Format{
	".jsonl": JSONL, ".ndjson": JSONL, ".json": JSONL, ".csv": CSV, ".tsv": TSV, ".tab": TSV, ".bin": Binary, ".arion": Binary,
	".xlsx": XLSX, ".parquet": Parquet,
}

// ParseFormat reads the name of a form.
func ParseFormat(text string) (Format, error) {
	switch f := Format(strings.ToLower(text)); f {
	case JSONL, CSV, TSV, Binary, XLSX, Parquet:
		return f, nil
	case "json":
		return JSONL, nil
	}
	return "", fmt.Errorf("unknown file format %q; the choices are jsonl, json, csv, tsv, binary, xlsx and parquet", text)
}

// FormatOf guesses the form from the name of a file; jsonl when it says nothing.
func FormatOf(name string) Format {
	if f, known := formatsByEnding[textfile.Ending(name)]; known {
		return f
	}
	return JSONL
}

// HasUnknownEnding reports whether the name of a file has an ending, but not that of a form.
func HasUnknownEnding(name string) bool {
	ending := textfile.Ending(name)
	return ending != "" && formatsByEnding[ending] == ""
}

// The limits of text files. docs/reference/limits.md states them.
const (
	// maxCell is the largest value that any table takes.
	maxCell = setting.LargestValue
	// maxLine bounds a line or JSON document: the largest value with every byte as \u00XX, and its keys.
	maxLine = 6*maxCell + 1<<20
	// maxColumns admits the most bins that a record can have, and its key.
	maxColumns = 32768
	// maxDepth admits the 128 levels of a bin, each of which can take three levels of JSON.
	maxDepth = 400
)

var (
	errCellSize = fmt.Errorf("it is larger than the limit of %d MiB", maxCell>>20)
	errColumns  = fmt.Errorf("it has more than the limit of %d columns", maxColumns)
)

// Malformed is a record that cannot be read.
//
// In a binary export the next record cannot be located after a
// damaged one, so damage is a fatal error there.
type Malformed struct {
	// Line is the line on which the record starts, counted from 1, or the number of its row or key.
	Line  int64
	Text  string // as it stands in the file, shortened
	Cause error
}

func malformed(line int64, text []byte, cause error) *Malformed {
	const shown = 4096
	return &Malformed{Line: line, Text: string(text[:min(len(text), shown)]), Cause: cause}
}

func (e *Malformed) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Cause) }

// Unwrap gives the cause.
func (e *Malformed) Unwrap() error { return e.Cause }
