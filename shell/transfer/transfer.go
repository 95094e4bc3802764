// Package transfer writes records to files and reads them back: jsonl, csv and a
// compact binary form.
//
// It also copies data from running Aerospike and Oxia clusters (aerospike.go, oxia.go) and defines
// the JSON form of the change feed (changes.go). Flags, progress display and the storage of
// checkpoints are left to package command.
package transfer

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// Record is one record of a table.
type Record struct {
	HashKey, SortKey, Value []byte
	Expires                 time.Time // zero = never
}

// Format is the form of a file.
type Format string

// The forms.
const (
	JSONL  Format = "jsonl"  // an object per line, as -o jsonl prints rows
	CSV    Format = "csv"    // a header, then a record per line
	Binary Format = "binary" // see binary.go
)

// ParseFormat reads the name of a form.
func ParseFormat(text string) (Format, error) {
	for _, f := range []Format{JSONL, CSV, Binary} {
		if text == string(f) {
			return f, nil
		}
	}
	return "", fmt.Errorf("unknown file format %q; known are jsonl, csv and binary", text)
}

// FormatOf guesses the form from the name of a file; jsonl when it says nothing.
func FormatOf(name string) Format {
	for ending, f := range map[string]Format{".csv": CSV, ".bin": Binary, ".arion": Binary} {
		if len(name) > len(ending) && strings.HasSuffix(name, ending) {
			return f
		}
	}
	return JSONL
}

// Writer writes records through a buffer. After a successful Flush the output ends at a record
// boundary, from where a new Writer can continue. It does not retain records, and neither syncs nor
// closes the output.
type Writer interface {
	Write(Record) error
	Flush() error
	// End writes what closes the file; nothing may follow.
	End() error
}

// NewWriter begins a file, or goes on with one when resume is set.
func NewWriter(f Format, w io.Writer, resume bool) (Writer, error) {
	switch f {
	case CSV:
		return newCSVWriter(w, resume)
	case Binary:
		return newBinaryWriter(w, resume)
	}
	return newJSONLWriter(w), nil
}

// Reader reads records, which the caller may keep. After a *Malformed error the next call continues
// with the following record. io.EOF is the regular end, and any other error is final.
type Reader interface {
	Next() (Record, error)
	// Offset is where the next record begins, in bytes.
	Offset() int64
}

// Malformed is a record that cannot be read.
//
// Only the text formats produce it. In a binary file the next record cannot be located after a
// damaged one, so damage is a fatal error there.
type Malformed struct {
	// Line is the line on which the record starts, counted from 1.
	Line  int64
	Text  string // as it stands in the file, shortened
	Cause error
}

func (e *Malformed) Error() string { return fmt.Sprintf("record %d: %v", e.Line, e.Cause) }

// Unwrap gives the cause.
func (e *Malformed) Unwrap() error { return e.Cause }

// errNoKey refuses rows without any key. A hash key alone may be empty.
var errNoKey = errors.New("it has no hash key")

// maxLine bounds a line of a text file: the largest value, every byte escaped.
const maxLine = 300 << 20

// shorten keeps the head of a line for messages.
func shorten(text string) string { return text[:min(len(text), 4096)] }
