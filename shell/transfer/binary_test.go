package transfer

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func readAll(b []byte) (all []Record, err error) {
	r, err := NewReader(Binary, bytes.NewReader(b), Options{})
	for err == nil {
		var record Record
		if record, err = r.Next(); err == nil {
			all = append(all, record)
		}
	}
	return all, err
}

// A binary file that was cut off or changed anywhere gives the records before that and an error, never another record.
func TestDamagedBinary(t *testing.T) {
	records := []Record{
		{HashKey: []byte("h"), SortKey: []byte{}, Value: []byte("one")},
		{HashKey: []byte("h"), SortKey: []byte{0, 255}, Value: []byte{}, Expires: time.Unix(2_000_000_000, 0)},
		{HashKey: bytes.Repeat([]byte("k"), 130), SortKey: []byte("s"), Value: []byte("v")},
	}
	var file bytes.Buffer
	w, err := NewWriter(Binary, &file, Marks{}, false)
	require.NoError(t, err)
	for _, r := range records {
		require.NoError(t, w.Write(r))
	}
	require.NoError(t, w.End())
	whole := file.Bytes()
	got, err := readAll(whole)
	require.Equal(t, io.EOF, err)
	require.Equal(t, records, got)

	const end = 9 // bytes of the end mark
	for n := range len(whole) {
		got, err := readAll(whole[:n])
		require.Error(t, err)
		require.NotErrorIs(t, err, io.EOF, "cut at %d", n)
		require.Equal(t, records[:len(got)], append([]Record{}, got...), "cut at %d", n)
	}
	for i := range len(whole) - end {
		changed := bytes.Clone(whole)
		changed[i] ^= 4
		got, err := readAll(changed)
		require.Error(t, err)
		require.NotErrorIs(t, err, io.EOF, "changed at %d", i)
		require.Equal(t, records[:len(got)], append([]Record{}, got...), "changed at %d", i)
	}
}

// Lengths are not believed: a few bytes cannot make the reader take gigabytes.
func TestClaimedLength(t *testing.T) {
	head := []byte(binaryMagic + "\x01\x00")
	_, err := readAll(append(head, markRecord, 1, 0, 0xff, 0xff, 0xff, 0x1f, 0)) // a value of 64 MB that is not there
	require.ErrorContains(t, err, "record 1, byte")
	_, err = readAll(append(head, markRecord, 0xff, 0xff, 0xff, 0xff, 0x0f))
	require.ErrorContains(t, err, "length 4294967295")
	_, err = readAll([]byte(binaryMagic + "\x03\x00"))
	require.ErrorContains(t, err, "version 3")
}

// An export that goes on where it stopped makes one file in every form.
func TestResume(t *testing.T) {
	for _, f := range []Format{JSONL, CSV, Binary} {
		t.Run(string(f), func(t *testing.T) {
			var file bytes.Buffer
			for i, resume := range []bool{false, true} {
				w, err := NewWriter(f, &file, Marks{}, resume)
				require.NoError(t, err)
				require.NoError(t, w.Write(Record{HashKey: []byte{'a' + byte(i)}, SortKey: []byte("s"), Value: []byte("v")}))
				if resume {
					require.NoError(t, w.End())
				}
				require.NoError(t, w.Flush())
			}
			r, err := NewReader(f, &file, Options{})
			require.NoError(t, err)
			for _, key := range []string{"a", "b"} {
				record, err := r.Next()
				require.NoError(t, err)
				require.Equal(t, key, string(record.HashKey))
				require.True(t, record.Expires.IsZero())
			}
			_, err = r.Next()
			require.True(t, errors.Is(err, io.EOF))
		})
	}
}

func TestFormats(t *testing.T) {
	for name, want := range map[string]Format{"x.csv": CSV, "x.bin": Binary, "a/b.arion": Binary, "x.jsonl": JSONL, "x": JSONL, "csv": JSONL, "X.CSV": CSV, "x.tsv.GZ": TSV, "x.bin.zst": Binary} {
		require.Equal(t, want, FormatOf(name), name)
	}
	f, err := ParseFormat("csv")
	require.NoError(t, err)
	require.Equal(t, CSV, f)
	_, err = ParseFormat("xml")
	require.ErrorContains(t, err, "the choices are jsonl, json, csv, tsv, binary, xlsx and parquet")
}

// The file stores "never" as 0, so a time at or before the epoch must not be written as that.
func TestLongExpiredRecordDoesNotBecomePermanent(t *testing.T) {
	for _, seconds := range []int64{-1, 0, 1} {
		got, err := readAll(exportOf(t, Binary, Record{Expires: time.Unix(seconds, 0)}))
		require.Equal(t, io.EOF, err)
		require.Equal(t, time.Unix(1, 0), got[0].Expires)
	}
}

// The bound that protects the reader from damaged lengths must admit every key of a table.
func TestLongestHashKeyIsReadBack(t *testing.T) {
	got, err := readAll(exportOf(t, Binary, Record{HashKey: make([]byte, key.MaxHashKeyLen)}, Record{HashKey: make([]byte, maxKey+1)}))
	require.Len(t, got, 1)
	require.ErrorContains(t, err, "record 2")
}
