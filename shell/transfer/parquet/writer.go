package parquet

import (
	"io"
	"reflect"
	"strconv"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"

	"github.com/arionkv/arion/shell/transfer"
)

const (
	// groupBytes is the size at which a row group is flushed. The library holds the current row group in
	// memory.
	groupBytes = 32 << 20
	// batchRows and batchBytes limit the rows that are passed to the library at once, which saves its overhead for
	// each call and column.
	batchRows, batchBytes = 64, 64 << 10
	// longestText is the maximum length of a text cell. It keeps a row within maxRowBytes on import, even if
	// JSON escapes every character.
	longestText = maxRowBytes/2 - 1<<20
)

type writer struct {
	out     *parquetgo.GenericWriter[any]
	columns []transfer.Column
	bytes   int // size of the current row group

	// The rows that the library has not received yet, and the memory of their values.
	rows   []parquetgo.Row
	values []parquetgo.Value
	texts  []byte
}

// orderedGroup is a Group that preserves the order of its fields. A plain Group sorts them by name.
type orderedGroup struct {
	parquetgo.Group
	fields []parquetgo.Field
}

func (g orderedGroup) Fields() []parquetgo.Field { return g.fields }

// GoType overrides Group.GoType, which panics if a field name is not a Go identifier. The result is not used
// for writing rows.
func (orderedGroup) GoType() reflect.Type { return reflect.TypeFor[map[string]any]() }

var columnNodes = map[transfer.ColumnType]parquetgo.Node{
	transfer.TextColumn:    parquetgo.String(),
	transfer.TimeColumn:    parquetgo.Timestamp(parquetgo.Millisecond),
	transfer.IntegerColumn: parquetgo.Int(64),
	transfer.FloatColumn:   parquetgo.Leaf(parquetgo.DoubleType),
	transfer.InstantColumn: parquetgo.Timestamp(parquetgo.Microsecond),
	transfer.DateColumn:    parquetgo.Date(),
	transfer.BoolColumn:    parquetgo.Leaf(parquetgo.BooleanType),
}

// Create returns a writer for a new Parquet file. It uses only encodings that all readers support.
func Create(out io.Writer, columns []transfer.Column) (transfer.RowWriter, error) {
	options := []parquetgo.WriterOption{parquetgo.Compression(&parquetgo.Snappy), parquetgo.DataPageVersion(1), parquetgo.DataPageStatistics(false)}
	root := orderedGroup{Group: parquetgo.Group{}}
	for _, c := range columns {
		node := parquetgo.Encoded(columnNodes[c.Type], &parquetgo.Plain)
		if c.Optional {
			node = parquetgo.Optional(node)
		}
		root.Group[c.Name] = node
		root.fields = append(root.fields, parquetgo.Group{c.Name: node}.Fields()...)
		options = append(options, parquetgo.SkipPageBounds(c.Name)) // page bounds would copy whole values into the footer
	}
	options = append(options, parquetgo.NewSchema("records", root))
	return &writer{out: parquetgo.NewGenericWriter[any](out, options...), columns: columns}, nil
}

func (*writer) Keeps(text []byte) bool { return len(text) <= longestText }

func (w *writer) Write(cells [][]byte) error {
	const lengthBytes = 4
	start := len(w.values)
	for i, text := range cells {
		w.bytes += lengthBytes + len(text)
		value, err := w.valueOf(w.columns[i].Type, text)
		if err != nil {
			return err
		}
		definition := 0
		if w.columns[i].Optional && !value.IsNull() {
			definition = 1
		}
		w.values = append(w.values, value.Level(0, definition, i))
	}
	w.rows = append(w.rows, w.values[start:])
	if len(w.rows) < batchRows && len(w.texts) < batchBytes && w.bytes < groupBytes {
		return nil
	}
	if err := w.writeBatch(); err != nil || w.bytes < groupBytes {
		return err
	}
	w.bytes = 0
	return w.out.Flush()
}

func (w *writer) writeBatch() error {
	_, err := w.out.WriteRows(w.rows)
	w.rows, w.values = w.rows[:0], w.values[:0]
	w.texts = w.texts[:0]
	return err
}

func (w *writer) valueOf(kind transfer.ColumnType, cell []byte) (parquetgo.Value, error) {
	switch {
	case string(cell) == transfer.NullCell || (len(cell) == 0 && kind != transfer.TextColumn):
		return parquetgo.NullValue(), nil
	case kind == transfer.TextColumn:
		w.texts = append(w.texts, cell...)
		return parquetgo.ByteArrayValue(w.texts[len(w.texts)-len(cell):]), nil
	}
	text := string(cell)
	switch kind {
	case transfer.TimeColumn:
		t, err := time.Parse(time.RFC3339, text)
		return parquetgo.Int64Value(t.UnixMilli()), err
	case transfer.InstantColumn:
		t, err := time.Parse(time.RFC3339, text)
		return parquetgo.Int64Value(t.UnixMicro()), err
	case transfer.DateColumn:
		t, err := time.Parse(time.DateOnly, text)
		return parquetgo.Int32Value(int32(t.Unix() / secondsPerDay)), err
	case transfer.IntegerColumn:
		n, err := strconv.ParseInt(text, 10, 64)
		return parquetgo.Int64Value(n), err
	case transfer.FloatColumn:
		f, err := strconv.ParseFloat(text, 64)
		return parquetgo.DoubleValue(f), err
	}
	return parquetgo.BooleanValue(text == "true"), nil
}

func (w *writer) End() error {
	if err := w.writeBatch(); err != nil {
		return err
	}
	return w.out.Close()
}

func (*writer) Close() error { return nil }
