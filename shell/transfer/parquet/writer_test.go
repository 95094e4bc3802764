package parquet

import (
	"bytes"
	"testing"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

func TestWrittenTextIsPlainAndHasNoBounds(t *testing.T) {
	var file bytes.Buffer
	w, err := Create(&file, []transfer.Column{{Name: "id"}, {Name: "at", Type: transfer.TimeColumn, Optional: true}})
	require.NoError(t, err)
	require.NoError(t, w.Write(transfer.CellsOf("007", "2035-03-05T10:00:00Z")))
	require.NoError(t, w.Write(transfer.CellsOf("1E5", "")))
	require.NoError(t, w.End())
	require.Equal(t, []string{`{"id":"007","at":"2035-03-05T10:00:00.000Z"}`, `{"id":"1E5","at":null}`}, read(file.Bytes(), documents))

	f, err := parquetgo.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
	require.NoError(t, err)
	for _, c := range f.Metadata().RowGroups[0].Columns {
		require.Zero(t, c.ColumnIndexOffset, "an index with empty bounds would make a query skip the pages")
	}
}

func TestFieldsGetTypesThatLoseNothing(t *testing.T) {
	transfer.Register(transfer.Libraries{NewParquet: Create, Parquet: Open})
	var file bytes.Buffer
	w, err := transfer.NewFieldWriter(transfer.Parquet, &file, []string{transfer.AllFields})
	require.NoError(t, err)
	for i, value := range []string{
		`{"id":9007199254740993,"a,\"b":1,"ok":true,"zip":"007","big":0.1234567890123456789}`,
		`{"id":2,"a,\"b":2.5,"zip":8}`,
	} {
		require.NoError(t, w.Write(transfer.Record{HashKey: []byte{'a' + byte(i)}, Value: []byte(value)}))
	}
	require.NoError(t, w.End())
	require.NoError(t, w.Close())
	require.Equal(t, []string{
		`{"hash_key":"a","sort_key":"","id":9007199254740993,"a,\"b":1,"ok":true,"zip":"007","big":"0.1234567890123456789"}`,
		`{"hash_key":"b","sort_key":"","id":2,"a,\"b":2.5,"ok":null,"zip":"8","big":null}`,
	}, read(file.Bytes(), documents))
}

func TestFieldsWithControlCharactersSurviveARoundTrip(t *testing.T) {
	transfer.Register(transfer.Libraries{NewParquet: Create, Parquet: Open})
	var file bytes.Buffer
	w, err := transfer.NewFieldWriter(transfer.Parquet, &file, []string{"s"})
	require.NoError(t, err)
	for i, value := range []string{`{"s":"a\u0001b"}`, `{"s":"YQFi"}`} { // the second is the base64 of the first
		require.NoError(t, w.Write(transfer.Record{HashKey: []byte{'a' + byte(i)}, Value: []byte(value)}))
	}
	require.NoError(t, w.End())
	require.NoError(t, w.Close())
	require.Equal(t, []string{
		`{"hash_key":"a","sort_key":"","s":"a\u0001b"}`, `{"hash_key":"b","sort_key":"","s":"YQFi"}`,
	}, read(file.Bytes(), transfer.Options{HashKey: "hash_key", Document: true}))
}
