package transfer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func exportOf(t *testing.T, f Format, records ...Record) []byte {
	var file bytes.Buffer
	w, err := NewWriter(f, &file, Marks{}, false)
	require.NoError(t, err)
	for _, r := range records {
		require.NoError(t, w.Write(r))
	}
	require.NoError(t, w.End())
	return file.Bytes()
}

// What a table can hold comes back from a file of each format.
func FuzzRoundTrip(f *testing.F) {
	for _, text := range []string{"hex", "b64", "hex:00", `\`, `\"`, `\.`, `"`, " a, b ", "\r\n", "\xff\x00", "\ufeff", "\ufffd", "null"} {
		f.Add(text, text, text, uint32(0))
	}
	f.Add("", "", "both keys are empty", uint32(0))
	f.Add("", "the hash key is empty", "", uint32(2_000_000_000))
	f.Fuzz(func(t *testing.T, hashKey, sortKey, value string, expires uint32) {
		if len(hashKey) > maxKey {
			return
		}
		want := Record{HashKey: []byte(hashKey), SortKey: []byte(sortKey), Value: []byte(value)}
		if expires > 0 {
			want.Expires = time.Unix(int64(expires), 0)
		}
		for _, format := range []Format{JSONL, CSV, Binary} {
			r, err := NewReader(format, bytes.NewReader(exportOf(t, format, want)), Options{})
			require.NoError(t, err)
			got, err := r.Next()
			require.NoError(t, err, format)
			require.Equal(t, []string{hashKey, sortKey, value}, []string{string(got.HashKey), string(got.SortKey), string(got.Value)}, format)
			require.True(t, want.Expires.Equal(got.Expires), format)
			_, err = r.Next()
			require.Equal(t, io.EOF, err, format)
		}
	})
}

// One bit, or a block of zeros, turns the mark of a record into that of the end.
func TestEndMarkInsideAFile(t *testing.T) {
	whole := exportOf(t, Binary, Record{HashKey: []byte("k")})
	flipped := bytes.Clone(whole)
	flipped[len(binaryMagic)+2] = markEnd
	for _, file := range [][]byte{flipped, append(whole, whole...)} {
		_, err := readAll(file)
		require.ErrorContains(t, err, "after the end marker")
	}
}

// Exports outlive the program that wrote them, and a round trip would not notice a change of layout.
func TestDocumentedLayouts(t *testing.T) {
	record := Record{HashKey: []byte("h"), SortKey: []byte("s,"), Value: []byte{0xff}, Expires: time.Unix(300, 0).In(time.FixedZone("", 3600))}
	body := []byte("\x01" + "\x01\x02\x01" + "\xac\x02" + "hs,\xff")
	body = binary.LittleEndian.AppendUint32(body, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	for format, want := range map[Format]string{
		JSONL:  `{"hash_key":{"utf8":"h"},"sort_key":{"utf8":"s,"},"value":{"b64":"/w=="},"expires":"1970-01-01T00:05:00Z"}` + "\n",
		CSV:    "hash_key,sort_key,value,expires,base64_columns\n" + `h,"s,",/w==,1970-01-01T00:05:00Z,value` + "\n",
		Binary: "ARIONEXP\x01\x00" + string(body) + "\x00" + "\x01\x00\x00\x00\x00\x00\x00\x00",
	} {
		require.Equal(t, want, string(exportOf(t, format, record)))
	}
}

// An import collects a batch before it writes, so a record must not alias the reader's buffer.
func TestRecordsStayValidWhileTheReaderAdvances(t *testing.T) {
	var want []Record
	for i, size := range []int{5, 1<<20 + 1, 5} { // the second is larger than the buffer
		want = append(want, Record{HashKey: []byte{byte(i)}, SortKey: []byte("s"), Value: bytes.Repeat([]byte{'a' + byte(i)}, size)})
	}
	for _, format := range []Format{JSONL, CSV, Binary} {
		r, err := NewReader(format, bytes.NewReader(exportOf(t, format, want...)), Options{})
		require.NoError(t, err)
		got := make([]Record, len(want))
		for i := range got {
			got[i], err = r.Next()
			require.NoError(t, err)
		}
		require.True(t, assert.ObjectsAreEqual(want, got), format)
	}
}

// The checkpoint of an export is the length of the file after Flush.
func TestFlushEndsAtARecordBoundary(t *testing.T) {
	for _, format := range []Format{JSONL, CSV, Binary} {
		var file bytes.Buffer
		w, err := NewWriter(format, &file, Marks{}, false)
		require.NoError(t, err)
		var ends []int
		for _, value := range []string{"", "two\nlines", "größe"} {
			require.NoError(t, w.Write(Record{HashKey: []byte("k"), Value: []byte(value)}))
			require.NoError(t, w.Flush())
			ends = append(ends, file.Len())
		}
		for n, end := range ends {
			r, err := NewReader(format, iotest.OneByteReader(bytes.NewReader(file.Bytes()[:end])), Options{})
			require.NoError(t, err)
			for range n + 1 {
				_, err := r.Next()
				require.NoError(t, err, format)
			}
			_, err = r.Next()
			require.Contains(t, []error{io.EOF, errCut}, err, format)
		}
	}
}

func TestBufferingHidesNoWriteError(t *testing.T) {
	_, closed := io.Pipe()
	require.NoError(t, closed.Close())
	for _, format := range []Format{JSONL, CSV, Binary} {
		for _, finish := range []func(Writer) error{Writer.Flush, Writer.End} {
			w, err := NewWriter(format, closed, Marks{}, false)
			require.NoError(t, err)
			require.NoError(t, w.Write(Record{HashKey: []byte("k")}))
			require.ErrorIs(t, finish(w), io.ErrClosedPipe, format)
		}
	}
}

// An import skips malformed records, so a reader that did not advance past one would never end.
func FuzzReadersEnd(f *testing.F) {
	for _, text := range []string{"", "\"\n\"\n\"", "a,\"b\n\r\n,", `{"hash_key":`, "\x01\x01\x00\x00\x00k", "\x01" + strings.Repeat("\xff", 11)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for format, head := range map[Format]string{JSONL: " ", CSV: "hash_key,value\n", Binary: "ARIONEXP\x01\x00"} {
			r, err := NewReader(format, strings.NewReader(head+text), Options{Encoding: "raw"})
			require.NoError(t, err)
			for n := 0; err == nil || errors.As(err, new(*Malformed)); n++ {
				require.LessOrEqual(t, n, len(text), format)
				_, err = r.Next()
			}
		}
	})
}
