package parquet

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/variant"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

func warningsOf(t *testing.T, file []byte, ignored ...string) string {
	r, err := transfer.NewReader("", bytes.NewReader(file), transfer.Options{Ignore: ignored})
	require.NoError(t, err)
	defer r.(io.Closer).Close()
	return strings.Join(warn.Texts(r.Warnings()), " | ")
}

func TestRangeIndexOfPandasIsAColumn(t *testing.T) {
	type row struct {
		N string `parquet:"n"`
	}
	file := func(name string, start, stop, step int) []byte {
		index := fmt.Sprintf(`{"index_columns":[{"kind":"range","name":%s,"start":%d,"stop":%d,"step":%d}]}`, name, start, stop, step)
		return write(t, []row{{"a"}, {"b"}}, parquetgo.KeyValueMetadata(pandasKey, index), parquetgo.MaxRowsPerRowGroup(1))
	}
	require.Equal(t, []string{`{"n":"a","id":101}`, `{"n":"b","id":102}`}, read(file(`"id"`, 101, 103, 1), documents))
	require.Equal(t, []string{`{"n":"a","id":9}`, `{"n":"b","id":4}`}, read(file(`"id"`, 9, 0, -5), documents))
	require.Contains(t, warningsOf(t, file(`"id"`, 1, 9, 1)), `the pandas index "id" does not match the file's rows`)
	require.Contains(t, warningsOf(t, file("null", 5, 7, 1)), "has no name")
	require.Empty(t, warningsOf(t, file("null", 0, 2, 1)))
}

func TestGeometriesAreBytes(t *testing.T) {
	type row struct {
		G []byte `parquet:"g"`
	}
	file := write(t, []row{{[]byte{1}}}, parquetgo.KeyValueMetadata("geo", `{"columns":{"g":{"encoding":"WKB"}}}`))
	require.Empty(t, warningsOf(t, file))
	require.Equal(t, []string{`{"g":"AQ=="}`}, read(file, transfer.Options{HashKey: "g", Document: true}))
}

func TestPeriods(t *testing.T) {
	for frequency, want := range map[string]string{
		"Y-DEC": "1969", "Q-MAR": "1969Q4", "2M": "1969-12", "W-SUN": "1969-12-15/1969-12-21", "D": "1969-12-31", "h": "1969-12-31 23:00",
	} {
		got, err := periodWriter([]byte(`{"freq":"`+frequency+`"}`))(nil, new(parquetgo.Int64Value(-1)))
		require.NoError(t, err)
		require.Equal(t, `"`+want+`"`, string(got))
	}
}

// extensionSchema is Arrow's schema of two extensions of int64: id is a pandas.period of months, and n a shop.money.
const extensionSchema = "/////8gBAAAQAAAAAAAKAAwABgAFAAgACgAAAAABBAAMAAAACAAIAAAABAAIAAAABAAAAAIAAADMAAAABAAAAE7///8AAAECFAAAAJgAAAAIAAAAEAAAAAAAAAABAAAAbgAAAAIAAAA8AAAABAAAAPz+//8QAAAABAAAAAAAAAAAAAAAGAAAAEFSUk9XOmV4dGVuc2lvbjptZXRhZGF0YQAAAAAw////GAAAAAQAAAAKAAAAc2hvcC5tb25leQAAFAAAAEFSUk9XOmV4dGVuc2lvbjpuYW1lAAAAAAgADgAIAAcACAAAAAAAAAFAAAAAAAASABgACAAGAAcADAAAABAAFAASAAAAAAABAhQAAACwAAAACAAAABAAAAAAAAAAAgAAAGlkAAACAAAAUAAAAAQAAADA////HAAAAAQAAAAMAAAAeyJmcmVxIjoiTSJ9AAAAABgAAABBUlJPVzpleHRlbnNpb246bWV0YWRhdGEAAAAACAAMAAQACAAIAAAAHAAAAAQAAAANAAAAcGFuZGFzLnBlcmlvZAAAABQAAABBUlJPVzpleHRlbnNpb246bmFtZQAAAAAIAAwACAAHAAgAAAAAAAABQAAAAAAAAAA="

func TestUnknownTypesAreNamed(t *testing.T) {
	type row struct {
		ID int64 `parquet:"id"`
		N  int64 `parquet:"n"`
	}
	rows := []row{{732, 5}}
	file := write(t, rows, parquetgo.KeyValueMetadata(arrowSchemaKey, extensionSchema))
	require.Equal(t, []string{`{"id":"2031-01","n":5}`}, read(file, documents))
	require.Contains(t, warningsOf(t, file), `the column "n" has an unsupported type (shop.money)`)
	require.Empty(t, warningsOf(t, file, "n"))

	file = write(t, rows, parquetgo.KeyValueMetadata(sparkSchemaKey, `{"fields":[{"name":"id","type":{}},{"name":"n","type":"interval day"}]}`))
	require.Contains(t, warningsOf(t, file), "(interval day)")

	file = write(t, []any{}, parquetgo.NewSchema("r", parquetgo.Group{"outer": parquetgo.Group{"inner": parquetgo.BSON()}}))
	require.Contains(t, warningsOf(t, file), `"outer" has an unsupported type (BSON)`)

	// A file without rows, whose column of bytes has the logical type 60.
	file = withFooter("\x15\x02\x19\x2c" + "\x48\x01r\x15\x02\x00" + "\x15\x0c\x25\x00\x18\x01a\x6c\x0c\x78\x00\x00\x00" + "\x16\x00\x19\x0c\x00")
	require.Contains(t, warningsOf(t, file), "a later version of Parquet")
}

func TestVariantsAreJSONHoweverTheyAreShredded(t *testing.T) {
	type row struct {
		ID string `parquet:"id"`
		V  any    `parquet:"v,variant"`
	}
	rows := []row{
		{"a", map[string]any{"n": int64(1)}},
		{"b", map[string]any{"l": []any{"x", nil, 2.5}, "n": "text", "z": map[string]any{"ok": true}}},
		{"c", []any{int64(-7), []byte{0, 255}}},
		{"d", "José"},
		{"e", map[string]any{}},
	}
	want := []string{`{"n":1}`, `{"l":["x",null,2.5],"n":"text","z":{"ok":true}}`, `[-7,"AP8="]`, "José", "{}"}
	shredded, err := parquetgo.ShreddedVariant(parquetgo.Group{"l": parquetgo.List(parquetgo.String()), "n": parquetgo.Int(64)})
	require.NoError(t, err)
	for _, column := range []parquetgo.Node{parquetgo.Variant(), shredded} {
		file := write(t, rows, parquetgo.NewSchema("r", parquetgo.Group{"id": parquetgo.String(), "v": column}))
		bothWays(func() { require.Equal(t, want, read(file, transfer.Options{HashKey: "id", Value: "v"})) })
		require.Empty(t, warningsOf(t, file))
	}
}

func FuzzVariant(f *testing.F) {
	f.Add([]byte("\x02\x01\x00\x00\x02\x0c\x01"))
	f.Add([]byte(strings.Repeat("\x03\x01\x00\x00", 100)))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		v := variantAssembly{assembly: &assembly{}, names: variant.Metadata{Strings: []string{"n"}}}
		if v.decode(encoded, 0) == nil && v.fault == nil {
			require.True(t, json.Valid(v.out))
		}
	})
}

func TestOlderLZ4WithAndWithoutFrames(t *testing.T) {
	text := strings.Repeat("abc", 100)
	block, err := parquetgo.Lz4Raw.Encode(nil, []byte(text))
	require.NoError(t, err)
	frame := string(binary.BigEndian.AppendUint64(nil, uint64(len(text))<<32|uint64(len(block)))) + string(block)
	for page, want := range map[string]string{string(block): text, frame + frame: text + text} {
		got, err := decodeOlderLZ4(make([]byte, len(want)), []byte(page))
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		_, err = decodeOlderLZ4(make([]byte, len(want)-1), []byte(page))
		require.Error(t, err)
	}
}

// warningsAfter returns the warnings of a file that has been read to its end.
func warningsAfter(t *testing.T, file []byte, o transfer.Options) string {
	r, err := transfer.NewReader("", bytes.NewReader(file), o)
	require.NoError(t, err)
	for err == nil {
		_, err = r.Next()
	}
	require.ErrorIs(t, err, io.EOF)
	warnings := strings.Join(warn.Texts(r.Warnings()), " | ")
	require.NoError(t, r.(io.Closer).Close())
	return warnings
}

func TestNaNIsNullAndInfinitiesAreReported(t *testing.T) {
	type row struct {
		ID   int       `parquet:"id"`
		X    float64   `parquet:"x"`
		List []float32 `parquet:"list,list"`
		Text string    `parquet:"text"`
	}
	finite := row{ID: 1, X: 1e300, List: []float32{0}, Text: "NaN"}
	require.Empty(t, warningsAfter(t, write(t, []row{finite}), documents))
	file := write(t, []row{finite, {ID: 2, X: math.NaN()}})
	require.Empty(t, warningsAfter(t, file, documents))
	require.Contains(t, read(file, documents)[1], `"x":null`)
	file = write(t, []row{{List: []float32{1, float32(math.Inf(-1))}}, finite})
	require.Regexp(t, `^the column "list" has an infinity[^|]*$`, warningsAfter(t, file, documents))
}

func TestUnnamedIndexOfPandasIsAColumn(t *testing.T) {
	const index = "__index_level_0__"
	type row struct {
		ID    int `parquet:"id"`
		Index int `parquet:"__index_level_0__"`
	}
	file := write(t, []row{{1, 0}, {2, 2}})
	require.Contains(t, read(file, documents)[1], `"`+index+`":2`)
}

// wideSchema is Polars's schema of id (Int64), big (Int128), u (UInt128) and l (a list of Int128).
const wideSchema = "" +
	"/////zsBAAAEAAAA8v///xQAAAAEAAEAAAAKAAsACAAKAAQA+P///wwAAAAIAAgAAAAEAAQAAADIAAAAmAAAAGQAAAAEAAAANP///1AAAABE" +
	"AAAACAAAAAEVAAABAAAABAAAAFD///8gAAAAEAAAAAgAAAABAgAAAAAAAEj///+AAAAAAQAAAAQAAABpdGVtAAAAAPz///8EAAQAAQAAAGwA" +
	"AACQ////JAAAABAAAAAIAAAAAQIAAAAAAAD2////gAAAAAAABgAIAAQAAQAAAHUAAADA////IAAAABAAAAAIAAAAAQIAAAAAAAC4////gAAA" +
	"AAEAAAADAAAAYmlnAOz///84AAAAIAAAABgAAAABAgAAEAASAAQAEAARAAgAAAAMAAAAAAD0////QAAAAAEAAAAIAAkABAAIAAIAAABpZAA="

func TestWideIntegersAreReported(t *testing.T) {
	type row struct {
		ID   int64      `parquet:"id"`
		Big  [16]byte   `parquet:"big"`
		U    [16]byte   `parquet:"u"`
		List [][16]byte `parquet:"l,list"`
	}
	file := write(t, []row{{}}, parquetgo.KeyValueMetadata(arrowSchemaKey, wideSchema))
	require.Equal(t, 3, strings.Count(warningsOf(t, file), "(an integer of 128 bits)"))
	require.Empty(t, warningsOf(t, write(t, []row{{}})))
}

// The library prints a message for each padded page that it reads, so it must not get those of fastparquet.
func TestTextsOfFastparquetBypassTheLibrary(t *testing.T) {
	type row struct {
		ID   string  `parquet:"id,plain"`
		Note *string `parquet:"note,optional,dict"`
	}
	for _, codec := range []compress.Codec{&parquetgo.Uncompressed, &parquetgo.Snappy, &parquetgo.Lz4Raw} {
		file := write(t, []row{{"a", new("x")}, {"b", nil}}, parquetgo.Compression(codec),
			parquetgo.DataPageVersion(1), parquetgo.CreatedBy("fastparquet-python", "1", "0"))
		require.Equal(t, []string{`{"id":"a","note":"x"}`, `{"id":"b","note":null}`}, read(file, documents))

		rows, err := Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), func(string) bool { return false })
		require.NoError(t, err)
		_, err = rows.Next()
		require.NoError(t, err)
		for _, field := range rows.(*reader).fields {
			require.Nil(t, field.cursor.pages)
			require.Nil(t, field.cursor.spooled.pageFile.file)
		}
		require.NoError(t, rows.Close())
	}
}
