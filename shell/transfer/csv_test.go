package transfer

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each row is a record or is refused with its line, whatever stands around it.
func TestCSVRows(t *testing.T) {
	for name, tc := range map[string]struct {
		text    string
		values  []string
		refused []int64
	}{
		"plain":                 {"k,v\na,1\nb,2\n", []string{"1", "2"}, nil},
		"no last line end":      {"k,v\r\na,1\r\nb,2", []string{"1", "2"}, nil},
		"quoted line end":       {"k,v\na,\"1\n1\"\nb,2\n", []string{"1\n1", "2"}, nil},
		"doubled quotes":        {"k,v\na,\"say \"\"hi\"\"\"\n", []string{`say "hi"`}, nil},
		"blank lines":           {"k,v\n\na,1\n\nb,2\n\n", []string{"1", "2"}, nil},
		"stray quote at end":    {"k,v\na,1\nb,2\"\nc,3\nd,4\n", []string{"1", `2"`, "3", "4"}, nil},
		"text behind a quote":   {"k,v\na,\"1\"x\nb,2\n", []string{"2"}, []int64{2}},
		"line ends in a cell":   {"k,v\ra,\"1\r\n2\r3\"\rb\r", []string{"1\r\n2\r3"}, []int64{5}},
		"a comma shifts a cell": {"k,v,\na,1,\nb,2,x\nc,3,,\n", []string{"1"}, []int64{3, 4}},
		"stray quote, opened":   {"k,v\na,\"1\nb,2\nc,3\n", []string{"2", "3"}, []int64{2}},
		"two stray quotes":      {"k,v\na,\"1\nb,2\nc,\"3\nd,4\n", []string{"2", "4"}, []int64{2, 4}},
		"too few cells":         {"k,v\na\nb,2\n", []string{"2"}, []int64{2}},
		"too many cells":        {"k,v\na,1,x\nb,2\n", []string{"2"}, []int64{2}},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := NewReader(CSV, strings.NewReader(tc.text), Options{HashKey: "k", Value: "v", Literal: true})
			require.NoError(t, err)
			var values []string
			var refused []int64
			for {
				record, err := r.Next()
				var bad *Malformed
				if errors.As(err, &bad) {
					refused = append(refused, bad.Line)
					continue
				}
				if errors.Is(err, io.EOF) {
					break
				}
				require.NoError(t, err)
				values = append(values, string(record.Value))
			}
			require.Equal(t, tc.values, values)
			require.Equal(t, tc.refused, refused)
		})
	}
}

// Columns are found by their names, in any order; what is not asked for is left, or becomes a record of its own.
func TestCSVColumns(t *testing.T) {
	at := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	record := func(hash, sort, value string) Record {
		r := Record{HashKey: []byte(hash), Value: []byte(value)}
		if sort != "" {
			r.SortKey = []byte(sort)
		}
		return r
	}
	expiring := record("a", "s", "1")
	expiring.Expires = at
	for _, tc := range []struct {
		name, text string
		columns    Options
		want       []Record
		refused    string // the file
		malformed  string // the row
	}{
		{name: "as exported", text: "hash_key,sort_key,value,expires\na,s,1,2030-01-31T12:00:00Z\n", want: []Record{expiring}},
		{name: "escapes", text: "hash_key,value\na,\\x01\n", columns: Options{Escapes: true},
			want: []Record{record("a", "", "\x01")}},
		{name: "escapes taken as they stand", text: "hash_key,value\na,\\x01\n", want: []Record{record("a", "", `\x01`)}},
		{name: "others of any order", text: "\ufeffv,x,id\n1,2,a\n", columns: Options{HashKey: "id", Value: "v"}, want: []Record{record("a", "", "1")}},
		{name: "spread", text: "name,id,age\nann,a,7\n", columns: Options{HashKey: "id", Spread: true}, want: []Record{record("a", "name", "ann"), record("a", "age", "7")}},
		{name: "spread, with nothing to spread", text: "id\na\n", columns: Options{HashKey: "id", Spread: true},
			refused: "the only column is"},
		{name: "spread, with a sort key", text: "hash_key,s,v\n", columns: Options{SortKey: "s", Spread: true}, refused: "--spread"},
		{name: "spread, with a value", text: "hash_key,s,v\n", columns: Options{Value: "v", Spread: true}, refused: "--spread"},
		{name: "a column that is not there", text: "id,value\na,1\n", columns: Options{HashKey: "id", SortKey: "s"}, refused: `there is no column "s" among "id", "value"`},
		{name: "no value", text: "hash_key,v\na,1\n", refused: `there is no column "value"`},
		{name: "no key", text: "hash_key,value\n,1\n", malformed: "it has no hash key"},
		{name: "no time", text: "hash_key,value,expires\na,1,soon\n", malformed: "soon"},
		{name: "no seconds", text: "hash_key,value,ttl_seconds\na,1,1x\n", malformed: "1x"},
		{name: "an empty file"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, err := NewReader(CSV, strings.NewReader(tc.text), tc.columns)
			if tc.refused != "" {
				require.ErrorContains(t, err, tc.refused)
				return
			}
			require.NoError(t, err)
			for _, want := range tc.want {
				got, err := r.Next()
				require.NoError(t, err)
				require.Equal(t, want, got)
			}
			_, err = r.Next()
			if tc.malformed != "" {
				require.ErrorContains(t, err, "line 2: ")
				require.ErrorContains(t, err, tc.malformed)
				return
			}
			require.ErrorIs(t, err, io.EOF)
		})
	}
}

func TestSpreadRowIsTakenWholeOrNotAtAll(t *testing.T) {
	const file = "hash_key,a,expires,ttl_seconds,b\nbad,1,,,\\q\ngood,1,2030-01-31T12:00:00Z,5,2\n"
	r, err := NewReader(CSV, strings.NewReader(file), Options{Spread: true, Escapes: true, ExpiresColumn: "expires", TTLColumn: "ttl_seconds"})
	require.NoError(t, err)
	_, err = r.Next()
	require.ErrorAs(t, err, new(*Malformed))
	for _, want := range []string{"good a 1", "good b 2"} {
		got, err := r.Next()
		require.NoError(t, err)
		require.Equal(t, want, fmt.Sprintf("%s %s %s", got.HashKey, got.SortKey, got.Value))
		require.Equal(t, time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC), got.Expires, "expires takes precedence over ttl_seconds")
	}
	_, err = r.Next()
	require.Equal(t, io.EOF, err)
}

// Other stores write 0 or -1 for a record without expiry, which must not be skipped as expired.
func TestBoundsOfTTLSeconds(t *testing.T) {
	for format, file := range map[Format]string{
		CSV: "hash_key,value,ttl_seconds\nk,v,%d", JSONL: `{"hash_key":"k","sort_key":"","value":"v","ttl_seconds":%d}`,
	} {
		for _, ttl := range []int{-1, 0, 1, math.MaxInt32} {
			got, err := firstOf(format, fmt.Sprintf(file, ttl))
			require.NoError(t, err)
			require.Equal(t, ttl < 1, got.Expires.IsZero(), "%s: %d", format, ttl)
		}
		_, err := firstOf(format, fmt.Sprintf(file, int64(math.MaxInt32+1)))
		require.ErrorAs(t, err, new(*Malformed))
	}
}

// The reader finds the ends of rows itself, and must agree with encoding/csv on any valid file.
func TestRowsAsTheStandardLibraryWritesThem(t *testing.T) {
	random, pieces := rand.New(rand.NewPCG(1, 2)), []string{"", "a", " ", ",", `"`, "\n", "\n\n", `\`, "é"}
	cell := func() (text string) {
		for range 4 {
			text += pieces[random.IntN(len(pieces))]
		}
		return text
	}
	rows := [][]string{{"hash_key", "sort_key", "value"}}
	for range 300 {
		rows = append(rows, []string{cell() + "k", cell(), cell()})
	}
	for _, crlf := range []bool{false, true} {
		var file bytes.Buffer
		w := csv.NewWriter(&file)
		w.UseCRLF = crlf
		require.NoError(t, w.WriteAll(rows))
		r, err := NewReader(CSV, &file, Options{Literal: true})
		require.NoError(t, err)
		for _, want := range rows[1:] {
			got, err := r.Next()
			require.NoError(t, err)
			if crlf { // the writer puts CRLF inside cells too, and the reader keeps it
				want = strings.Split(strings.ReplaceAll(strings.Join(want, "|"), "\n", "\r\n"), "|")
			}
			require.Equal(t, want, []string{string(got.HashKey), string(got.SortKey), string(got.Value)})
		}
		_, err = r.Next()
		require.Equal(t, io.EOF, err)
	}
}

// A cell that cannot be decoded must not become an empty key or value. The reject names the line
// as an editor counts it, in spite of blank lines and cells that span lines.
func TestUndecodableCellRejectsItsRow(t *testing.T) {
	const before = "hash_key,sort_key,value\n\nk,s,\"two\nlines\"\n"
	for name, row := range map[string]string{"hash key": `\q,s,v`, "sort key": `k,hex:z,v`, "value": `k,s,v\`} {
		t.Run(name, func(t *testing.T) {
			r, err := NewReader(CSV, strings.NewReader(before+row+"\nnext,s,v"), Options{Escapes: true})
			require.NoError(t, err)
			_, err = r.Next()
			require.NoError(t, err)

			var bad *Malformed
			_, err = r.Next()
			require.ErrorAs(t, err, &bad)
			require.EqualValues(t, 5, bad.Line)
			require.Equal(t, row, bad.Text)

			next, err := r.Next()
			require.NoError(t, err)
			require.Equal(t, "next", string(next.HashKey))
		})
	}
}
