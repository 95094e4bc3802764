package transfer

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"io"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/shell/render"
)

// Writer writes records through a buffer. After a successful Flush the output ends at a record
// boundary, from where a new Writer can continue. It does not retain records, and neither syncs nor
// closes the output. A format with a footer is complete only after End, and its Writer is also an
// io.Closer, which removes temporary files.
type Writer interface {
	Write(Record) error
	Flush() error
	// End writes what closes the file; nothing may follow.
	End() error
}

const writeBuffer = 1 << 20

// NewWriter begins a file of the model records, or goes on with one when resume is set.
func NewWriter(f Format, w io.Writer, resume bool) (Writer, error) {
	switch {
	case f == Binary:
		return newBinaryWriter(w, resume)
	case f == JSONL:
		return newJSONLWriter(w), nil
	case f.HasFooter():
		return newTabularWriter(f, w, recordHeader)
	case resume:
		return newCSVWriter(f, w, nil)
	}
	return newCSVWriter(f, w, recordHeader)
}

// NewOrderedWriter begins a file of the model ordered, which has no binary form.
func NewOrderedWriter(f Format, w io.Writer) (Writer, error) {
	if f == JSONL {
		return newJSONLWriter(w), nil
	}
	if f.HasFooter() {
		return newTabularWriter(f, w, orderedHeader)
	}
	return newCSVWriter(f, w, orderedHeader)
}

// JSON returns what stands for a record in a line of JSON.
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

// jsonBytes is {"utf8":"…"}, or {"b64":"…"} when the bytes are no text.
type jsonBytes []byte

// MarshalJSON writes the object.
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

var recordHeader = []string{"hash_key", "sort_key", "value", "expires"}

type csvWriter struct {
	csvCells
	csv *csv.Writer
}

func newCSVWriter(f Format, w io.Writer, header []string) (*csvWriter, error) {
	// Package csv adopts the buffer, and flushes it.
	c := &csvWriter{csv: csv.NewWriter(bufio.NewWriterSize(w, writeBuffer))}
	if f == TSV {
		c.csv.Comma = '\t'
	}
	if header == nil {
		return c, nil
	}
	return c, c.csv.Write(header)
}

func (w *csvWriter) Write(r Record) error {
	cells, err := r.cells()
	if err != nil {
		return err
	}
	texts := make([]string, len(cells))
	for i, b := range cells {
		texts[i] = w.csvText(b)
	}
	if r.isKeyless() && !w.plain {
		texts[0] = "hex:"
	}
	return w.csv.Write(texts)
}

// isKeyless reports whether both keys are empty. A row must mark that, or it would be rejected.
func (r Record) isKeyless() bool { return len(r.HashKey)+len(r.SortKey) == 0 }

// cells returns a record in the columns of recordHeader or orderedHeader.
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

func (w *csvWriter) Flush() error {
	w.csv.Flush()
	return w.csv.Error()
}

func (w *csvWriter) End() error { return w.Flush() }
