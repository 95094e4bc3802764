package parquet

import (
	"bytes"
	"testing"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

func exportWithTypes(t *testing.T, fields, types []string, documents ...string) ([]byte, error) {
	transfer.Register(transfer.Libraries{NewParquet: Create, Parquet: Open})
	var file bytes.Buffer
	w, err := transfer.NewFieldWriter(transfer.Parquet, &file, fields)
	require.NoError(t, err)
	defer func() { require.NoError(t, w.Close()) }()
	err = w.SetTypes(types)
	for i := 0; i < len(documents) && err == nil; i++ {
		err = w.Write(transfer.Record{HashKey: []byte("k"), SortKey: []byte("7"), Value: []byte(documents[i])})
	}
	if err == nil {
		err = w.End()
	}
	return file.Bytes(), err
}

func TestGivenTypesDoNotDependOnTheValues(t *testing.T) {
	types := []string{"t=double", "n=integer", "at=time", "day=date", "ok=bool", "zip=text", "sort_key=int"}
	var schemas []string
	for _, c := range []struct{ document, want string }{
		{
			`{"t":20,"n":2e1,"at":"2031-03-02 10:00:00.5+02:00","day":"1969-12-31","ok":true,"zip":10115}`,
			`"t":20,"n":20,"at":"2031-03-02T08:00:00.500000Z","day":"1969-12-31","ok":true,"zip":"10115"}`,
		},
		{`{"t":20.4,"n":9007199254740993}`, `"t":20.4,"n":9007199254740993,"at":null,"day":null,"ok":null,"zip":null}`},
		{`{}`, `"t":null,"n":null,"at":null,"day":null,"ok":null,"zip":null}`},
	} {
		file, err := exportWithTypes(t, []string{transfer.AllFields}, types, c.document)
		require.NoError(t, err)
		require.Equal(t, []string{`{"hash_key":"k","sort_key":7,` + c.want},
			read(file, transfer.Options{HashKey: "hash_key", Document: true}))
		f, err := parquetgo.OpenFile(bytes.NewReader(file), int64(len(file)))
		require.NoError(t, err)
		schemas = append(schemas, f.Schema().String())
		require.Equal(t, schemas[0], f.Schema().String())
	}
	require.Contains(t, schemas[0], "optional double t")
}

func TestAValueOfAnotherTypeStopsTheExport(t *testing.T) {
	for kind, values := range map[string][]string{
		"integer": {"20.4", "1e30", "1.00000000000000000001", `"007"`, "true"},
		"number":  {`""`, `"NaN"`, "1e999", "[1]"},
		"bool":    {"1", `"yes"`},
		"time":    {`"2031-03-02T10:00:00"`, "1930000000"},
		"date":    {`"2031-03-02T10:00:00Z"`},
	} {
		for _, value := range values {
			file, err := exportWithTypes(t, []string{"a"}, []string{"a=" + kind}, `{"a":`+value+`}`)
			require.ErrorContains(t, err, `the key "k": --types makes the column "a" `+kind, value)
			require.Empty(t, file)
		}
	}
	for item, want := range map[string]string{
		"b=text": "does not list", "a=money": "the types are", "text": "COLUMN=TYPE",
	} {
		_, err := exportWithTypes(t, []string{"a"}, []string{item})
		require.ErrorContains(t, err, want)
	}
}
