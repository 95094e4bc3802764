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
	// longestText is the maximum length of a text cell. It keeps a row within maxRowBytes on import, even if
	// JSON escapes every character.
	longestText = maxRowBytes/2 - 1<<20
)

type writer struct {
	out     *parquetgo.GenericWriter[any]
	columns []transfer.Column
	bytes   int // size of the current row group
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

func (w *writer) Write(cells []string) error {
	const lengthBytes = 4
	row := make(parquetgo.Row, len(cells))
	for i, text := range cells {
		w.bytes += lengthBytes + len(text)
		value, err := valueOfCell(w.columns[i].Type, text)
		if err != nil {
			return err
		}
		definition := 0
		if w.columns[i].Optional && !value.IsNull() {
			definition = 1
		}
		row[i] = value.Level(0, definition, i)
	}
	if _, err := w.out.WriteRows([]parquetgo.Row{row}); err != nil || w.bytes < groupBytes {
		return err
	}
	w.bytes = 0
	return w.out.Flush()
}

func valueOfCell(kind transfer.ColumnType, text string) (parquetgo.Value, error) {
	if text == transfer.NullCell || text == "" && kind != transfer.TextColumn {
		return parquetgo.NullValue(), nil
	}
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
	case transfer.BoolColumn:
		return parquetgo.BooleanValue(text == "true"), nil
	}
	return parquetgo.ByteArrayValue([]byte(text)), nil
}

func (w *writer) End() error { return w.out.Close() }

func (*writer) Close() error { return nil }
