package transfer

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/test/oddtext"
	"github.com/arionkv/arion/test/seed"
)

func writePage(t *testing.T, w Writer, rows []Record) {
	page, err := w.(PageWriter).Encode(nil, rows)
	require.NoError(t, errors.Join(err, w.(PageWriter).WriteEncoded(page), w.End()))
}

func TestPagesAreEncodedLikeSingleRecords(t *testing.T) {
	r := seed.Rand(t)
	var rows []Record
	for range 2000 {
		rows = append(rows, Record{
			HashKey: oddtext.Bytes(r), SortKey: oddtext.Bytes(r), Value: oddtext.Bytes(r),
			Expires: pick(r, time.Time{}, time.Unix(1e9+r.Int64N(3e9), 0)), Permanent: r.IntN(2) == 0,
		})
		if r.IntN(4) == 0 {
			at := time.UnixMilli(1e12 + r.Int64N(3e12))
			rows[len(rows)-1].SetHashExpiry(HashExpiry{Key: at, Field: pick(r, time.Time{}, at.Add(time.Minute))})
		}
	}
	for _, format := range []Format{JSONL, CSV, TSV} {
		var want, got strings.Builder
		single, err := NewWriter(format, &want, Marks{true, true}, false)
		require.NoError(t, err)
		for i := range rows {
			require.NoError(t, single.Write(rows[i]))
		}
		require.NoError(t, single.End())
		paged, err := NewWriter(format, &got, Marks{true, true}, false)
		require.NoError(t, err)
		writePage(t, paged, rows)
		require.Equal(t, want.String(), got.String())
	}
}

func oddDocument(r *rand.Rand) []byte {
	var members []string
	for _, name := range []string{"a", "b", "c"} {
		text, _ := json.Marshal(oddtext.Text(r))
		value := pick(r, string(text), string(text), "-1.50", "true", "null", `"\ud800"`, `{ "x" : [1, `+string(text)+`] }`)
		members = append(members, fmt.Sprintf("%q: %s", name, value))
	}
	return pick(r, []byte("{"+strings.Join(members[r.IntN(3):], ",")+"}"), oddtext.Bytes(r))
}

// plainFieldsCSV exports fields one step at a time, with the libraries.
func plainFieldsCSV(t *testing.T, rows []Record, fields []string) string {
	paths, err := expr.ParsePaths(fields...)
	require.NoError(t, err)
	table := [][]string{slices.Concat([]string{"hash_key", "sort_key"}, fields, []string{cells.Base64Column})}
	hasList := false
	for _, r := range rows {
		row := []string{string(r.HashKey), string(r.SortKey)}
		for i := range fields {
			value := expr.Extract(paths, i, expr.Row{Value: r.Value})
			if value == nil || string(value) == "null" {
				value = nil
			} else if text, err := decodeJSON(value, false); err == nil {
				value = text
			}
			row = append(row, string(value))
		}
		var list []string
		for i, text := range row {
			if !cells.IsText([]byte(text)) {
				row[i], list = base64.StdEncoding.EncodeToString([]byte(text)), append(list, table[0][i])
			}
			row[i] = cells.Defuse(row[i])
			hasList = hasList || row[i] != text
		}
		table = append(table, append(row, strings.Join(list, " ")))
	}
	for i := 0; i < len(table) && !hasList; i++ {
		table[i] = table[i][:len(table[i])-1]
	}
	var file strings.Builder
	require.NoError(t, csv.NewWriter(&file).WriteAll(table))
	return file.String()
}

func TestFieldsAgreeWithAPlainExport(t *testing.T) {
	r := seed.Rand(t)
	for range 2000 {
		var rows []Record
		for range r.IntN(3) {
			rows = append(rows, Record{HashKey: oddtext.Bytes(r), Value: oddDocument(r)})
		}
		fields := []string{"a", "b", "c", "b.x", "c.x[1]", "d", "e", "f", "g"}[:1+r.IntN(9)]
		var file strings.Builder
		w, err := NewFieldWriter(CSV, &file, fields)
		require.NoError(t, err)
		writePage(t, w, rows)
		require.Equal(t, plainFieldsCSV(t, rows, fields), file.String(), "%q", rows)
		require.NoError(t, w.Close())
	}
}

func TestConcurrentPagesShareTheirNewColumns(t *testing.T) {
	var file bytes.Buffer
	w, err := NewFieldWriter(JSONL, &file, []string{AllFields})
	require.NoError(t, err)
	defer func() { require.NoError(t, w.Close()) }()
	pages, errs := make([][]byte, 8), make([]error, 8)
	var lanes sync.WaitGroup
	for i := range pages {
		rows := []Record{{Value: fmt.Appendf(nil, `{"f%d":%d,"f%d":"\u00e9"}`, i, i, i+1)}}
		lanes.Go(func() { pages[i], errs[i] = w.Encode(nil, rows) })
	}
	lanes.Wait()
	require.NoError(t, errors.Join(errors.Join(errs...), w.WriteEncoded(slices.Concat(pages...)), w.End()))
	lines := strings.Fields(file.String())
	require.Len(t, lines, len(pages))
	for i, line := range lines {
		require.JSONEq(t, fmt.Sprintf(`{"hash_key":"","sort_key":"","f%d":%d,"f%d":"é"}`, i, i, i+1), line)
	}
}

func TestColumnTypeHoldsAllItsCells(t *testing.T) {
	for values, want := range map[string]ColumnType{
		"true false": BoolColumn, "1 -2": IntegerColumn, "9007199254740993": IntegerColumn, "1 2.5 1e3": FloatColumn,
		"9007199254740993 0.5": TextColumn, "0.1234567890123456789": TextColumn, "1e999": TextColumn,
		"1 true": TextColumn, `1 "1"`: TextColumn, "[]": TextColumn, "": TextColumn,
	} {
		var facts cellFacts
		for value := range strings.FieldsSeq(values) {
			facts |= typeFactsOf(new(cellOfJSON([]byte(value))))
		}
		require.Equal(t, want, facts.columnType(), values)
	}
}
