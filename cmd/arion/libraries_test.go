package main

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer"
)

// requireRoundTrip exports records as a workbook and as Parquet, and imports them again.
func requireRoundTrip(t *testing.T, model setting.Model, records ...transfer.Record) {
	line := func(r transfer.Record) string {
		text, err := json.Marshal(r.JSON())
		require.NoError(t, err)
		return string(text)
	}
	create := transfer.NewOrderedWriter
	if model == setting.ModelRecords {
		create = func(f transfer.Format, w io.Writer) (transfer.Writer, error) {
			return transfer.NewWriter(f, w, transfer.Marks{}, false)
		}
	}
	for _, format := range []transfer.Format{transfer.XLSX, transfer.Parquet} {
		var file bytes.Buffer
		w, err := create(format, &file)
		require.NoError(t, err)
		for _, r := range records {
			require.NoError(t, w.Write(r))
		}
		require.NoError(t, w.End())
		require.NoError(t, w.(io.Closer).Close())

		r, err := transfer.NewReader("", &file, transfer.Options{Model: model})
		require.NoError(t, err, format)
		for _, want := range records {
			got, err := r.Next()
			require.NoError(t, err, format)
			require.Equal(t, line(want), line(got), format)
		}
		_, err = r.Next()
		require.ErrorIs(t, err, io.EOF, format)
		require.Empty(t, r.Warnings(), format)
		require.NoError(t, r.(io.Closer).Close())
	}
}

func TestWorkbooksAndParquetImportToTheSameRecords(t *testing.T) {
	var plain, ordered []transfer.Record
	for _, text := range []string{
		"", " ", "007", "1E5", "+4930123", "=1+1", "12345678901234567890", "TRUE", "null", "#N/A", "value", " a\r\n\tb ", `C:\new\x41`, "hex:00",
		`{"b64":"AA=="}`, "<&>", "José 😀", "\x00", "\xff", "\uffffd1", "_x000D_", "_x005F_x0041_", strings.Repeat("é", 32767),
	} {
		b := []byte(text)
		plain = append(plain, transfer.Record{HashKey: b, SortKey: b, Value: b}, transfer.Record{SortKey: b, Expires: time.Unix(4e9, 0)})
		ordered = append(ordered, transfer.Record{HashKey: bytes.ToValidUTF8(b, nil), Value: b, Ordered: &transfer.OrderedParts{}})
	}
	ordered[2].Ordered = &transfer.OrderedParts{Indexes: []transfer.IndexEntry{{Index: "i", Key: "k"}}, PartitionKey: "01", Partitions: 4}
	requireRoundTrip(t, setting.ModelRecords, plain...)
	requireRoundTrip(t, setting.ModelOrdered, ordered...)
	requireRoundTrip(t, setting.ModelRecords)
}
