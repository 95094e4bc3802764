package transfer

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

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

const writeBuffer = 1 << 20

// NewWriter returns a Writer for a table with the records model. If resume is true, it continues an existing
// file and writes no header.
func NewWriter(f Format, w io.Writer, resume bool) (Writer, error) {
	switch f {
	case Binary:
		return newBinaryWriter(w, resume)
	case JSONL:
		return newJSONLWriter(w), nil
	}
	return newTabularWriter(f, w, cells.RecordColumns, resume)
}

// NewOrderedWriter returns a Writer for a table with the ordered model. The binary format is not supported
// for that model.
func NewOrderedWriter(f Format, w io.Writer) (Writer, error) {
	if f == JSONL {
		return newJSONLWriter(w), nil
	}
	return newTabularWriter(f, w, cells.OrderedColumns, false)
}

// JSON returns the value to marshal for the record's line in a JSON Lines file.
func (r Record) JSON() any {
	switch {
	case r.Bins != nil:
		return BinLineOf(r.Bins)
	case r.Ordered != nil:
		return orderedLine{string(r.HashKey), r.Value, r.Ordered.Indexes, r.Ordered.PartitionKey, r.Ordered.Partitions}
	}
	return recordLine{r.HashKey, r.SortKey, r.Value, r.Expires.UTC().Truncate(time.Second)}
}

type recordLine struct {
	HashKey jsonBytes `json:"hash_key"`
	SortKey jsonBytes `json:"sort_key"`
	Value   jsonBytes `json:"value"`
	Expires time.Time `json:"expires,omitzero"`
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
func (b jsonBytes) MarshalJSON() ([]byte, error) {
	if !utf8.Valid(b) {
		return json.Marshal(map[string][]byte{"b64": b})
	}
	text, err := json.Marshal(map[string]string{"utf8": string(b)})
	return render.AppendSafeJSON(nil, text), err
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

func (w *jsonlWriter) Flush() error { return w.out.Flush() }
func (w *jsonlWriter) End() error   { return w.out.Flush() }

// isKeyless reports whether both keys are empty. An exported row must mark that explicitly, or import would
// reject it.
func (r Record) isKeyless() bool { return len(r.HashKey)+len(r.SortKey) == 0 }

// cells returns the record's cells, in the column order of cells.RecordColumns or cells.OrderedColumns.
func (r Record) cells() (_ [][]byte, err error) {
	var expires, indexes, partitions []byte
	if r.Ordered == nil {
		if !r.Expires.IsZero() {
			expires = r.Expires.UTC().AppendFormat(nil, time.RFC3339)
		}
		return [][]byte{r.HashKey, r.SortKey, r.Value, expires}, nil
	}
	if len(r.Ordered.Indexes) > 0 {
		indexes, err = json.Marshal(r.Ordered.Indexes)
	}
	if r.Ordered.Partitions > 0 {
		partitions = strconv.AppendInt(nil, int64(r.Ordered.Partitions), 10)
	}
	return [][]byte{r.HashKey, r.Value, indexes, []byte(r.Ordered.PartitionKey), partitions}, err
}
