package transfer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

func pick[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

// randomText joins pieces that mean something to a parser or a spreadsheet.
func randomText(random *rand.Rand, more ...string) (text string) {
	pieces := append([]string{"a", "x41", "n", "7", " ", ",", ";", "\t", "|", `"`, `\`, "\n", "\r", "\r\n", "=", "-", "{", "]", "hex:", "C:", "é ", "€ "}, more...)
	for range random.IntN(5) {
		text += pick(random, pieces...)
	}
	return text
}

// saved returns text in a random encoding and compression, and the ending that the latter adds.
func saved(t *testing.T, random *rand.Rand, text string) (file io.Reader, ending string) {
	encodings := []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	text, err := pick(random, encodings...).NewEncoder().String(text)
	require.NoError(t, err)
	var out bytes.Buffer
	ending = pick(random, "", "", "", ".gz", ".ZST")
	c, err := textfile.NewCompressor(&out, ending)
	require.NoError(t, err)
	_, err = c.Write([]byte(text))
	require.NoError(t, errors.Join(err, c.Flush()))
	return &out, ending
}

func described(r Record) string {
	return fmt.Sprintf("%q %q %q %d %+v", r.HashKey, r.SortKey, r.Value, r.Expires.Unix(), r.Ordered)
}

func requireRecords(t *testing.T, want []Record, file io.Reader, o Options, text string) {
	r, err := NewReader("", file, o)
	require.NoError(t, err, text)
	for _, record := range want {
		got, err := r.Next()
		require.NoError(t, err, text)
		require.Equal(t, described(record), described(got), text)
	}
	_, err = r.Next()
	require.Equal(t, io.EOF, err, text)
}

func randomRecords(random *rand.Rand, text func() string) (records []Record) {
	for range 1 + random.IntN(3) {
		r := Record{HashKey: []byte(text()), SortKey: []byte(text()), Value: []byte(text())}
		if random.IntN(2) == 0 {
			r.Expires = time.Unix(1e9+random.Int64N(3e9), 0)
		}
		records = append(records, r)
	}
	return records
}

func TestRandomExportsSurviveBeingSavedAgain(t *testing.T) {
	skip.IfShort(t)
	random := rand.New(rand.NewPCG(3, 4))
	for range 600 {
		format, model := pick(random, JSONL, CSV, TSV), pick(random, setting.ModelRecords, setting.ModelOrdered)
		text := func() string { return randomText(random, "\x00", "\u202e", "東") }
		records := randomRecords(random, func() string { return text() + pick(random, "", "", "", "\xff") })
		var file bytes.Buffer
		w, err := NewWriter(format, &file, Marks{}, false)
		if model == setting.ModelOrdered {
			file.Reset()
			w, err = NewOrderedWriter(format, &file)
			for i, r := range records {
				parts := pick(random, OrderedParts{}, OrderedParts{Indexes: []IndexEntry{{text(), text()}}, PartitionKey: "7", Partitions: 4})
				records[i] = Record{HashKey: []byte(text()), Value: r.Value, Ordered: &parts}
			}
		}
		require.NoError(t, err)
		for _, r := range records {
			require.NoError(t, w.Write(r))
		}
		require.NoError(t, w.End())
		in, ending := saved(t, random, file.String())
		requireRecords(t, records, in, Options{Model: model, FileName: pick(random, "x", "X."+strings.ToUpper(string(format))) + ending}, file.String())
	}
}

func TestRandomRecordsSurviveEveryDialect(t *testing.T) {
	skip.IfShort(t)
	random := rand.New(rand.NewPCG(7, 8))
	for range 1000 {
		records := randomRecords(random, func() string { return randomText(random) })
		rows := [][]string{{pick(random, "id", "ID", "Id "), "part", pick(random, "the text", "The_Text"), "until"}}
		for i := range records {
			r := &records[i]
			r.HashKey = append(r.HashKey, 'k')
			until := ""
			if !r.Expires.IsZero() {
				until = pick(random, fmt.Sprint(r.Expires.Unix()), r.Expires.UTC().Format(pick(random, time.RFC3339, time.DateTime, time.RFC1123, "02.01.2006 15:04:05")))
			}
			rows = append(rows, []string{string(r.HashKey), string(r.SortKey), string(r.Value), until})
		}
		text := pick(random, asSpreadsheet, asSpreadsheet, asDocuments)(t, random, rows)
		in, ending := saved(t, random, text)
		requireRecords(t, records, in, Options{FileName: "x" + ending, HashKey: "id", SortKey: "part", Value: "the text", ExpiresColumn: "until"}, text)
	}
}

func asSpreadsheet(_ *testing.T, random *rand.Rand, rows [][]string) string {
	delimiter, end, quoteAll := pick(random, ",", ";", "\t", "|"), pick(random, "\n", "\r\n", "\r"), random.IntN(3) == 0
	text := pick(random, "", "", "sep="+delimiter+end, "Report, May"+end+delimiter+end)
	separator, tail := delimiter+pick(random, "", "", " "), pick(random, "", delimiter+delimiter)
	for _, row := range rows {
		var cells []string
		for _, cell := range row {
			if quoteAll || strings.ContainsAny(cell, delimiter+"\r\n") || strings.HasPrefix(cell, `"`) || strings.HasPrefix(cell, " ") {
				cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
			}
			cells = append(cells, cell)
		}
		text += strings.Join(cells, separator) + tail + end + pick(random, "", "", end, "  "+end, strings.Repeat(delimiter, 3)+end)
	}
	return text
}

func asDocuments(t *testing.T, random *rand.Rand, rows [][]string) string {
	var documents []string
	for _, row := range rows[1:] {
		document := map[string]string{}
		for i, name := range rows[0] {
			document[name] = row[i]
		}
		text, err := json.MarshalIndent(document, "", pick(random, "", "\t"))
		require.NoError(t, err)
		documents = append(documents, strings.ReplaceAll(string(text), "\n", pick(random, "", "\n", "\r\n")))
	}
	return pick(random, strings.Join(documents, "\n"), strings.Join(documents, "\r"), "["+strings.Join(documents, ",")+"]", "[\n"+strings.Join(documents, ",\n")+"\n]\n")
}
