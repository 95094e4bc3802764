package transfer

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// firstOf reads the first record of a file that another program wrote.
func firstOf(f Format, text string) (Record, error) {
	r, err := NewReader(f, strings.NewReader(text), Options{})
	if err != nil {
		return Record{}, err
	}
	return r.Next()
}

// As PowerShell and spreadsheets write them.
func TestByteOrderMark(t *testing.T) {
	for f, text := range map[Format]string{CSV: "\"hash_key\",\"value\"\r\n\"k\",\"v\"\r\n", JSONL: `{"hash_key":"k","sort_key":"","value":"v"}`} {
		r, err := firstOf(f, "\ufeff"+text)
		require.NoError(t, err, f)
		require.Equal(t, "v", string(r.Value))
	}
}

// encoding/json would put U+FFFD for the byte, and keys that differ would become one.
func TestJSONInAnotherEncoding(t *testing.T) {
	_, err := firstOf(JSONL, "{\"hash_key\":\"\xcc\xee\xf1\xea\xe2\xe0\",\"sort_key\":\"\",\"value\":\"\"}")
	require.NotErrorAs(t, err, new(*Malformed))
	require.ErrorContains(t, err, "line 1: it is not valid UTF-8; name the file's encoding with --encoding")
}

func TestReadErrorIsNeitherTheEndNorARejectedLine(t *testing.T) {
	record := Record{HashKey: []byte("k"), Value: []byte("a value of some length")}
	for _, f := range []Format{JSONL, CSV, Binary} {
		file := exportOf(t, f, record, record)
		r, err := NewReader(f, io.MultiReader(bytes.NewReader(file[:len(file)-15]), iotest.ErrReader(iotest.ErrTimeout)), Options{})
		require.NoError(t, err)
		_, err = r.Next()
		require.NoError(t, err)
		_, err = r.Next()
		require.ErrorIs(t, err, iotest.ErrTimeout, f)
		require.NotErrorAs(t, err, new(*Malformed))
	}
}

// Python writes undecodable bytes as unpaired surrogates.
func TestSurrogatesInJSON(t *testing.T) {
	const line = `{"hash_key":%s,"sort_key":"","value":""}`
	for _, k := range []string{`"M\udcfcller"`, `{"utf8":"\ud800"}`, `"\ufffd\udfff"`} {
		_, err := firstOf(JSONL, fmt.Sprintf(line, k))
		require.ErrorContains(t, err, "surrogate", k)
	}
	for k, want := range map[string]string{`"\ud83d\ude00"`: "\U0001f600", `"\uFFFD"`: "\ufffd", `{"utf8":"\udcfc","b64":"/A=="}`: "\xfc"} {
		r, err := firstOf(JSONL, fmt.Sprintf(line, k))
		require.NoError(t, err)
		require.Equal(t, want, string(r.HashKey))
	}
}

// Between records and inside a quoted cell, the end of the input has a meaning of its own. A failed
// read there must still be reported as what it is.
func TestReadErrorAtABoundary(t *testing.T) {
	for _, tc := range []struct {
		name   string
		format Format
		before string
	}{
		{"inside a quoted cell", CSV, "hash_key,value\nk,\"first line\n"},
		{"before a row", CSV, "hash_key,value\n"},
		{"after a blank line", JSONL, "\n"},
		{"before a record", Binary, "ARIONEXP\x01\x00"},
		{"behind the end mark", Binary, string(exportOf(t, Binary))},
	} {
		r, err := NewReader(tc.format, io.MultiReader(strings.NewReader(tc.before), iotest.ErrReader(iotest.ErrTimeout)), Options{})
		require.NoError(t, err, tc.name)
		_, err = r.Next()
		require.Equal(t, iotest.ErrTimeout, err, tc.name)
	}
}

// A file of the wrong format can be a single huge line, which must not be copied to the rejects.
func TestRejectKeepsOnlyTheHeadOfALongLine(t *testing.T) {
	line := strings.Repeat("x", 5000)
	for format, file := range map[Format]string{JSONL: line, CSV: "hash_key,value\n" + line} {
		var bad *Malformed
		_, err := firstOf(format, file)
		require.ErrorAs(t, err, &bad)
		require.Equal(t, line[:4096], bad.Text, format)
	}
}
