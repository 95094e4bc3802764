package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/format"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/test/skip"
)

func init() { transfer.Register(transfer.Libraries{Parquet: Open}) }

func write[T any](t testing.TB, rows []T, options ...parquetgo.WriterOption) []byte {
	var file bytes.Buffer
	require.NoError(t, parquetgo.Write(&file, rows, options...))
	return file.Bytes()
}

var documents = transfer.Options{HashKey: "id", Document: true}

// read returns the value of each record, and any errors.
func read(file []byte, o transfer.Options) (all []string) {
	r, err := transfer.NewReader("", bytes.NewReader(file), o)
	if err != nil {
		return []string{err.Error()}
	}
	defer r.(io.Closer).Close()
	for len(all) < 10_000 && (err == nil || errors.As(err, new(*transfer.Malformed))) {
		var record transfer.Record
		if record, err = r.Next(); err == nil {
			all = append(all, string(record.Value))
		} else if !errors.Is(err, io.EOF) {
			all = append(all, err.Error())
		}
	}
	return all
}

// bothWays calls f as it is, and with every column spooled that can be.
func bothWays(f func()) {
	f()
	defer func(usual int64) { spoolFrom = usual }(spoolFrom)
	spoolFrom = 0
	f()
}

func TestTypes(t *testing.T) {
	type row struct {
		ID    string    `parquet:"id"`
		Big   uint64    `parquet:"big"`
		Price int64     `parquet:"price,decimal(2:18)"`
		Wide  [4]byte   `parquet:"wide,decimal(1:8)"`
		Ratio float32   `parquet:"ratio"`
		Odd   float64   `parquet:"odd"`
		Day   int32     `parquet:"day,date"`
		At    time.Time `parquet:"at,timestamp(microsecond)"`
		UUID  [16]byte  `parquet:"uuid,uuid"`
		Bytes []byte    `parquet:"bytes"`
	}
	file := write(t, []row{{"José", math.MaxUint64, -5, [4]byte{255, 255, 255, 133}, 0.1, math.NaN(), -1, time.Unix(2056701600, 5e6), [16]byte{15: 1}, []byte{0, 255}}})
	require.Equal(t, []string{`{"id":"José","big":18446744073709551615,"price":-0.05,"wide":-12.3,"ratio":0.1,"odd":null,"day":"1969-12-31",` +
		`"at":"2035-03-05T10:00:00.005000Z","uuid":"00000000-0000-0000-0000-000000000001","bytes":"AP8="}`}, read(file, documents))
	require.Equal(t, []string{"\x00\xff"}, read(file, transfer.Options{HashKey: "id", Value: "bytes", ExpiresColumn: "at"}))
	require.Equal(t, []string{`it has no key; its fields are "id", "big", "price", "wide", "ratio", "odd", "day", "at", "uuid", and --hash_key_column names the one to take`},
		read(file, transfer.Options{HashKey: "key", Spread: true, Ignore: []string{"Bytes"}}))
}

type (
	part struct {
		Name *string `parquet:"name,optional"`
		Tags []int32 `parquet:"tags,list"`
	}
	nested struct {
		ID    int64            `parquet:"id,delta"`
		Text  string           `parquet:"text,delta"`
		Parts []part           `parquet:"parts,list"`
		Plain []string         `parquet:"plain,dict"`
		Map   map[int32]string `parquet:"map"`
		Inner *part            `parquet:"inner,optional"`
	}
)

func nestedRows(n int) (rows []nested, want []string) {
	for i := range int64(n) {
		r, rest := nested{ID: i, Text: fmt.Sprint("same ", i)}, `"parts":[],"plain":[],"map":{},"inner":null}`
		if i%3 > 0 {
			r.Parts, r.Plain, r.Map, r.Inner = []part{{new("a"), []int32{1, 2}}, {}}, []string{"x", "y"}, map[int32]string{7: "z"}, &part{}
			rest = `"parts":[{"name":"a","tags":[1,2]},{"name":null,"tags":[]}],"plain":["x","y"],"map":{"7":"z"},"inner":{"name":null,"tags":[]}}`
		}
		rows, want = append(rows, r), append(want, fmt.Sprintf(`{"id":%d,"text":"same %[1]d",%s`, i, rest))
	}
	return rows, want
}

func TestNestingAcrossPagesAndRowGroups(t *testing.T) {
	rows, want := nestedRows(700)
	for _, codec := range []compress.Codec{&parquetgo.Uncompressed, &parquetgo.Snappy, &parquetgo.Gzip, &parquetgo.Zstd, &parquetgo.Brotli, &parquetgo.Lz4Raw} {
		for version := 1; version <= 2; version++ {
			file := write(t, rows, parquetgo.Compression(codec), parquetgo.DataPageVersion(version), parquetgo.PageBufferSize(2000), parquetgo.MaxRowsPerRowGroup(400))
			bothWays(func() { require.Equal(t, want, read(file, documents), "%s, version %d", codec, version) })
		}
	}
}

func TestBadRowCostsOnlyItself(t *testing.T) {
	type row struct {
		ID string `parquet:"id"`
	}
	bothWays(func() {
		require.Equal(t, []string{`{"id":"a"}`, "line 2: id: it is not valid UTF-8", `{"id":"c"}`}, read(write(t, []row{{"a"}, {"\xff"}, {"c"}}), documents))
	})
}

func TestFoldersOfAPartitionedDataSetAreColumns(t *testing.T) {
	type row struct {
		ID string `parquet:"id"`
	}
	file, o := write(t, []row{{"a"}}), documents
	o.FileName = "run=1/events/year=2024/ID=b/city=New%20York/zip=__HIVE_DEFAULT_PARTITION__/part-0.parquet"
	require.Equal(t, []string{`{"id":"a","year":"2024","city":"New York","zip":null}`}, read(file, o))
	o.Ignore = []string{"city", "zip"}
	require.Equal(t, []string{`{"id":"a","year":"2024"}`}, read(file, o))
	require.Equal(t, []string{"2024"}, read(file, transfer.Options{FileName: o.FileName, HashKey: "id", Value: "year"}))
}

func withFooter(footer string) []byte {
	return append(binary.LittleEndian.AppendUint32([]byte("PAR1\x15"+footer), uint32(len(footer))), "PAR1"...)
}

func TestLimits(t *testing.T) {
	type list struct {
		ID     int32  `parquet:"id"`
		Values []bool `parquet:"values"`
	}
	rows, _ := nestedRows(3)
	whole := write(t, rows)
	for want, file := range map[string][]byte{
		"was cut off":                           whole[:len(whole)-1],
		"nested too deeply":                     withFooter(strings.Repeat("\x1c", 1<<20)),
		"too many entries":                      withFooter("\x29\xfc\xff\xff\x7f"),
		"deeper than the limit of 64":           withFooter("\x29\xfc\x64" + strings.Repeat("\x48\x01a\x15\x02\x00", 100) + "\x00"),
		"more than the limit of 2000000 values": write(t, []list{{1, make([]bool, maxRowValues)}}),
	} {
		got := read(file, documents)
		require.Len(t, got, 1)
		require.Contains(t, got[0], want)
	}
}

func TestPagesAreMeasuredBeforeTheyAreUnpacked(t *testing.T) {
	type row struct {
		ID string `parquet:"id,plain"`
	}
	const size = 1<<20 + 4
	header := binary.AppendVarint([]byte("PAR1\x15\x00\x15"), size) // a data page, and its size
	for _, codec := range []compress.Codec{&parquetgo.Snappy, &parquetgo.Gzip, &parquetgo.Zstd, &parquetgo.Brotli, &parquetgo.Lz4Raw} {
		file := write(t, []row{{strings.Repeat("x", size-4)}}, parquetgo.Compression(codec), parquetgo.DataPageVersion(1), parquetgo.SkipPageBounds("id"))
		require.Equal(t, header, file[:len(header)])
		copy(file, binary.AppendVarint([]byte("PAR1\x15\x00\x15"), size-1))
		bothWays(func() {
			require.Contains(t, read(file, documents)[0], `row 1: column "id": the Parquet file is corrupt`, codec)
		})

		want := errPageFiles
		if codec == &parquetgo.Lz4Raw {
			want = errPageMemory
		}
		bomb := append(binary.AppendVarint([]byte("PAR1\x15\x00\x15"), maxPageFiles), file[len(header):]...)
		chunk := &format.ColumnChunk{MetaData: format.ColumnMetaData{Codec: codec.CompressionCodec(), DataPageOffset: 4, TotalCompressedSize: firstChunkSize(t, file) + 1}}
		all, err := newCodecs()
		require.NoError(t, err)
		budget := pageBudget{input: io.NewSectionReader(bytes.NewReader(bomb), 0, int64(len(bomb))), codecs: all}
		leaf := &node{SchemaElement: &format.SchemaElement{}}
		leaf.Type.V = format.ByteArray
		_, err = budget.add(leaf, chunk)
		require.ErrorIs(t, err, want, codec)
	}
}

func firstChunkSize(t *testing.T, file []byte) int64 {
	f, err := parquetgo.OpenFile(bytes.NewReader(file), int64(len(file)))
	require.NoError(t, err)
	return f.Metadata().RowGroups[0].Columns[0].MetaData.TotalCompressedSize
}

func TestRepeatedPrefixesAreCounted(t *testing.T) {
	var values []byte
	offsets := []uint32{0}
	for range 300 {
		values = append(values, "0123456789"...)
		offsets = append(offsets, uint32(len(values)))
	}
	data, err := parquetgo.DeltaByteArray.EncodeByteArray(nil, values, offsets)
	require.NoError(t, err)
	repeated, err := deltaExpansion(data, 300, true)
	require.NoError(t, err)
	require.EqualValues(t, 2990, repeated)
	_, err = deltaExpansion(data, 299, true)
	require.ErrorContains(t, err, "more values than its header states")
}

func TestEveryChangedByteGivesRowsOrAnError(t *testing.T) {
	skip.IfShort(t)
	bothWays(func() { changeEveryByte(t) })
}

func changeEveryByte(t *testing.T) {
	rows, _ := nestedRows(3)
	whole := write(t, rows, parquetgo.DataPageVersion(1))
	for i := range whole {
		for _, mask := range []byte{0x02, 0xff} {
			file := bytes.Clone(whole)
			file[i] ^= mask
			r, err := Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), func(string) bool { return false })
			if err != nil {
				continue
			}
			count := 0
			for _, err = r.Next(); err == nil || errors.As(err, new(*transfer.Malformed)); _, err = r.Next() {
				count++
				require.LessOrEqual(t, count, 64, "byte %d", i)
			}
			require.NoError(t, r.Close())
			require.False(t, errors.Is(err, io.EOF) && count < len(rows), "byte %d ^ %#x loses rows in silence", i, mask)
		}
	}
}

// No file may end the process or keep the reader from ending.
func FuzzFile(f *testing.F) {
	rows, _ := nestedRows(4)
	f.Add(write(f, rows))
	f.Add(write(f, rows, parquetgo.Compression(&parquetgo.Snappy), parquetgo.DataPageVersion(1)))
	f.Fuzz(func(_ *testing.T, file []byte) {
		if bytes.HasPrefix(file, []byte("PAR1\x15")) {
			bothWays(func() { read(file, documents) })
		}
	})
}
