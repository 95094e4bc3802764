package transfer

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/render"
)

// Writer writes records to a buffered output. After a successful Flush the output ends at a record boundary,
// so a new Writer can append to it. A Writer does not retain records, and does not sync or close the output.
// For formats with a footer, the output is complete only after End, and the Writer also implements io.Closer
// to remove its temporary files.
type Writer interface {
	Write(Record) error
	Flush() error
	// End writes the end of the file and flushes it. No records may be written afterwards.
	End() error
}

// PageWriter is a Writer for a table with the records model that can encode pages of records on several cores.
type PageWriter interface {
	Writer
	// Encode appends the encoding of records to dst. It may be called concurrently with itself, WriteEncoded and Flush.
	Encode(dst []byte, records []Record) ([]byte, error)
	// WriteEncoded writes the records that one call to Encode has encoded. It does not retain page.
	WriteEncoded(page []byte) error
}

// writeBuffer is less than the size of a full page, which is then written without a copy.
const writeBuffer = 64 << 10

// RecordOf returns the record of a scanner's row.
func RecordOf(r *client.Row) Record {
	return Record{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expires: r.Expires}
}

// NewWriter returns a Writer for a table with the records model, whose records may have the given marks. If resume is
// true, it continues an existing file and writes no header.
func NewWriter(f Format, w io.Writer, marks Marks, resume bool) (Writer, error) {
	switch f {
	case Binary:
		return newBinaryWriter(w, marks, resume)
	case JSONL:
		return newJSONLWriter(w), nil
	}
	return newTabularWriter(f, w, marks.columns(), marks, resume)
}

// NewOrderedWriter returns a Writer for a table with the ordered model. The binary format is not supported
// for that model.
func NewOrderedWriter(f Format, w io.Writer) (Writer, error) {
	if f == JSONL {
		return newJSONLWriter(w), nil
	}
	return newTabularWriter(f, w, cells.OrderedColumns, Marks{}, false)
}

// JSON returns the value to marshal for the record's line in a JSON Lines file.
func (r Record) JSON() any {
	switch {
	case r.Bins != nil:
		return BinLineOf(r.Bins)
	case r.Ordered != nil:
		return orderedLine{string(r.HashKey), r.Value, r.Ordered.Indexes, r.Ordered.PartitionKey, r.Ordered.Partitions}
	}
	times := r.hashTimes()
	return recordLine{
		r.HashKey, r.SortKey, r.Value, r.Expires.UTC().Truncate(time.Second), r.Permanent, times.Key.UTC(),
		times.Field.UTC(),
	}
}

type recordLine struct {
	HashKey jsonBytes `json:"hash_key"`
	SortKey jsonBytes `json:"sort_key"`
	Value   jsonBytes `json:"value"`
	Expires time.Time `json:"expires,omitzero"`

	Permanent    bool      `json:"permanent,omitzero"`
	HashExpires  time.Time `json:"hash_expires,omitzero"`
	FieldExpires time.Time `json:"field_expires,omitzero"`
}

type orderedLine struct {
	Key          string       `json:"key"`
	Value        jsonBytes    `json:"value"`
	Indexes      []IndexEntry `json:"indexes,omitempty"`
	PartitionKey string       `json:"partition_key,omitempty"`
	Partitions   int          `json:"partitions,omitempty"`
}

// jsonBytes is marshalled as {"utf8":"…"}, or as {"b64":"…"} if the bytes are not valid UTF-8.
type jsonBytes []byte

// MarshalJSON implements json.Marshaler.
func (b jsonBytes) MarshalJSON() ([]byte, error) { return appendJSONBytes(nil, b), nil }

func appendJSONBytes(dst, b []byte) []byte {
	if !utf8.Valid(b) {
		return append(base64.StdEncoding.AppendEncode(append(dst, `{"b64":"`...), b), `"}`...)
	}
	return append(render.AppendJSONString(append(dst, `{"utf8":`...), b, true), '}')
}

type jsonlWriter struct {
	out     *bufio.Writer
	line    bytes.Buffer
	encoder *json.Encoder // writes to line
}

func newJSONLWriter(out io.Writer) *jsonlWriter {
	w := &jsonlWriter{out: bufio.NewWriterSize(out, writeBuffer)}
	w.encoder = json.NewEncoder(&w.line)
	w.encoder.SetEscapeHTML(false)
	return w
}

func (w *jsonlWriter) Write(r Record) error {
	w.line.Reset()
	if err := w.encoder.Encode(r.JSON()); err != nil {
		return err
	}
	_, err := w.out.Write(render.AppendSafeJSON(w.out.AvailableBuffer(), w.line.Bytes()))
	return err
}

// Encode gives the same bytes as Write, without reflection.
func (*jsonlWriter) Encode(dst []byte, records []Record) ([]byte, error) {
	for i := range records {
		r := &records[i]
		dst = appendJSONBytes(append(dst, `{"hash_key":`...), r.HashKey)
		dst = appendJSONBytes(append(dst, `,"sort_key":`...), r.SortKey)
		dst = appendJSONBytes(append(dst, `,"value":`...), r.Value)
		if !r.Expires.IsZero() {
			dst = append(r.Expires.UTC().AppendFormat(append(dst, `,"expires":"`...), time.RFC3339), '"')
		}
		dst = append(appendJSONMarks(dst, r), "}\n"...)
	}
	return dst, nil
}

func (w *jsonlWriter) WriteEncoded(page []byte) error {
	_, err := w.out.Write(page)
	return err
}

func (w *jsonlWriter) Flush() error { return w.out.Flush() }
func (w *jsonlWriter) End() error   { return w.out.Flush() }

// isKeyless reports whether both keys are empty. An exported row must mark that explicitly, or import would
// reject it.
func (r Record) isKeyless() bool { return len(r.HashKey)+len(r.SortKey) == 0 }

// appendCells appends the record's cells, in the column order of cells.RecordColumns or cells.OrderedColumns.
func (r Record) appendCells(dst [][]byte) (_ [][]byte, err error) {
	var expires, indexes, partitions []byte
	if r.Ordered == nil {
		if !r.Expires.IsZero() {
			expires = r.Expires.UTC().AppendFormat(nil, time.RFC3339)
		}
		return append(dst, r.HashKey, r.SortKey, r.Value, expires), nil
	}
	if len(r.Ordered.Indexes) > 0 {
		indexes, err = json.Marshal(r.Ordered.Indexes)
	}
	if r.Ordered.Partitions > 0 {
		partitions = strconv.AppendInt(nil, int64(r.Ordered.Partitions), 10)
	}
	return append(dst, r.HashKey, r.Value, indexes, []byte(r.Ordered.PartitionKey), partitions), err
}
