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
	r, err := NewReader(f, strings.NewReader(text), Columns{})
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
	_, err := firstOf(JSONL, "{\"hash_key\":\"M\xfcller\",\"sort_key\":\"\",\"value\":\"\"}")
	require.ErrorAs(t, err, new(*Malformed))
	require.ErrorContains(t, err, "UTF-8")
}

func TestReadErrorIsNeitherTheEndNorARejectedLine(t *testing.T) {
	record := Record{HashKey: []byte("k"), Value: []byte("a value of some length")}
	for _, f := range []Format{JSONL, CSV, Binary} {
		file := exportOf(t, f, record, record)
		r, err := NewReader(f, io.MultiReader(bytes.NewReader(file[:len(file)-15]), iotest.ErrReader(iotest.ErrTimeout)), Columns{})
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
