package transfer

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func exportOf(t *testing.T, f Format, records ...Record) []byte {
	var file bytes.Buffer
	w, err := NewWriter(f, &file, false)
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
	f.Add("", "the hash key is empty", "", uint32(2_000_000_000))
	f.Fuzz(func(t *testing.T, hashKey, sortKey, value string, expires uint32) {
		if hashKey+sortKey == "" || len(hashKey) > maxKey {
			return
		}
		want := Record{HashKey: []byte(hashKey), SortKey: []byte(sortKey), Value: []byte(value)}
		if expires > 0 {
			want.Expires = time.Unix(int64(expires), 0)
		}
		for _, format := range []Format{JSONL, CSV, Binary} {
			r, err := NewReader(format, bytes.NewReader(exportOf(t, format, want)), Columns{})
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
		require.ErrorContains(t, err, "behind the end mark")
	}
}
