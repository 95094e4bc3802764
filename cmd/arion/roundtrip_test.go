package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/test/seed"
)

// troublesomeTexts have a special meaning in some format, or to some reader.
var troublesomeTexts = []string{
	"", "a", " ", "\t", "\n", "\r", "\r\n", ",", ";", "|", `"`, "'", "=1", "-", "-2", "+49", "@", "#", `\`, `\n`, `\N`,
	`\.`, "hex:", "b64:", "NULL", "007", "1e5", "```", "\x1a", "\x00", "\xff", "\ufeff", "\u202e", "\u00a0",
	"\u0085", "é", "Ã©", "\ufffd", `{"b64":"AA=="}`, "_x000D_", "value",
	"hash_key,sort_key,value,expires,base64_columns\n",
}

func randomExport(random *rand.Rand, model setting.Model) (records []transfer.Record) {
	text := func() (b []byte) {
		for range random.IntN(4) {
			b = append(b, troublesomeTexts[random.IntN(len(troublesomeTexts))]...)
		}
		return b
	}
	for range random.IntN(6) {
		r := transfer.Record{HashKey: text(), Value: text()}
		switch {
		case model == setting.ModelOrdered:
			r.HashKey, r.Ordered = bytes.ToValidUTF8(r.HashKey, nil), &transfer.OrderedParts{}
			if random.IntN(2) == 0 {
				r.Ordered.Indexes = []transfer.IndexEntry{{Index: "i", Key: strings.ToValidUTF8(string(text()), "")}}
				r.Ordered.PartitionKey, r.Ordered.Partitions = "07", 4
			}
		case random.IntN(2) == 0:
			r.SortKey, r.Expires = text(), time.Unix(2e9+random.Int64N(2e9), 0)
		}
		records = append(records, r)
	}
	return records
}

func requireImports(t *testing.T, file []byte, o transfer.Options, want []transfer.Record) {
	lines := func(records []transfer.Record) (all []string) {
		for _, r := range records {
			text, err := json.Marshal(r.JSON())
			require.NoError(t, err)
			all = append(all, string(text))
		}
		return all
	}
	r, err := transfer.NewReader("", bytes.NewReader(file), o)
	require.NoError(t, err, "%s: %.2000q", o.FileName, file)
	var got []transfer.Record
	for record, err := r.Next(); !errors.Is(err, io.EOF); record, err = r.Next() {
		require.NoError(t, err, "%s: %.2000q", o.FileName, file)
		got = append(got, record)
	}
	require.Equal(t, lines(want), lines(got), "%s: %.2000q", o.FileName, file)
	require.Empty(t, r.Warnings(), "%s: %.2000q", o.FileName, file)
	if closer, ok := r.(io.Closer); ok {
		require.NoError(t, closer.Close())
	}
}

func TestEveryExportImportsByteForByte(t *testing.T) {
	random := seed.Rand(t)
	for _, c := range []struct {
		format transfer.Format
		files  int
	}{
		{transfer.CSV, 400}, {transfer.TSV, 400}, {transfer.JSONL, 100}, {transfer.Binary, 50},
		{transfer.Parquet, 20}, {transfer.XLSX, 20},
	} {
		for i := range c.files {
			var file bytes.Buffer
			model, create := setting.ModelOrdered, transfer.NewOrderedWriter
			if i%2 == 0 || c.format == transfer.Binary {
				model = setting.ModelRecords
				create = func(f transfer.Format, w io.Writer) (transfer.Writer, error) {
					return transfer.NewWriter(f, w, transfer.Marks{}, false)
				}
			}
			w, err := create(c.format, &file)
			require.NoError(t, err)
			transfer.SetCSVStyle(w, cells.Style{KeepFormulas: random.IntN(3) == 0, Terminal: random.IntN(3) == 0})
			records := randomExport(random, model)
			for _, r := range records {
				require.NoError(t, w.Write(r))
			}
			require.NoError(t, w.End())
			if closer, ok := w.(io.Closer); ok {
				require.NoError(t, closer.Close())
			}
			requireImports(t, file.Bytes(), transfer.Options{Model: model, FileName: "x." + string(c.format)}, records)
		}
	}
}

// Releases up to 1.3 wrote CSV with the escapes that the shell prints.
func TestExportsWithEscapesImportByteForByte(t *testing.T) {
	random := seed.Rand(t)
	for range 400 {
		rows := [][]string{cells.RecordColumns}
		records := randomExport(random, setting.ModelRecords)
		for _, r := range records {
			row := []string{render.EscapeField(r.HashKey, false), render.EscapeField(r.SortKey, false), "", ""}
			row[2] = strings.ReplaceAll(render.EscapeField(r.Value, false), "=", `\x3D`)
			if row[0]+row[1] == "" {
				row[0] = "hex:"
			}
			if !r.Expires.IsZero() {
				row[3] = r.Expires.UTC().Format(time.RFC3339)
			}
			rows = append(rows, row)
		}
		var file bytes.Buffer
		require.NoError(t, csv.NewWriter(&file).WriteAll(rows))
		requireImports(t, file.Bytes(), transfer.Options{Model: setting.ModelRecords, FileName: "x.csv"}, records)
	}
}
