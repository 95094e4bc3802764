package xlsx

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

// readPass describes at most limit records of a workbook, its report and its warnings.
func readPass(t *testing.T, file []byte, o transfer.Options, limit int) (all []string) {
	r, err := transfer.NewReader("", bytes.NewReader(file), o)
	require.NoError(t, err)
	for range limit {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		all = append(all, fmt.Sprint(r.Line(), record))
	}
	require.NoError(t, r.(io.Closer).Close())
	return append(all, fmt.Sprint(transfer.ReportOf(r), r.Warnings()))
}

func TestCachedSheetsAreReadLikeTheirFiles(t *testing.T) {
	var cache transfer.SheetCache
	t.Cleanup(func() { require.NoError(t, cache.Close()) })
	cells := []string{`t="s"><v>2</v>`, `<v>1.5</v>`, `t="e"><v>#N/A</v>`, `s="1"><v>49373</v>`, `t="str"><v>1,5</v>`}
	files := map[string][]byte{}
	o := transfer.Options{HashKey: "id", Document: true, Sheets: &cache, Survey: &transfer.Survey{}}
	for n, name := range []string{"a.xlsx", "b.xlsx"} {
		var rows strings.Builder
		for i := range 200 {
			rows.WriteString(row(2+2*i, cells[(i+n)%len(cells)]))
		}
		files[name], o.FileName = workbook(t, header+rows.String(), nil), name
		readPass(t, files[name], o, 3) // an incomplete pass must not be kept
		require.Len(t, readPass(t, files[name], o, 1000), 201)
	}
	for name, file := range files {
		o.FileName = name
		o.Survey, o.Sheets = nil, nil
		want := readPass(t, file, o, 1000)
		o.Sheets = &cache
		require.Equal(t, want, readPass(t, file[:len("PK\x03\x04")], o, 1000), "only the signature is read again")
	}
}

func TestDamageAfterTheLastUsedStringIsFound(t *testing.T) {
	shared := `<sst` + namespace + `><si><t>id</t></si><si><t>v</t></si><si><t>unused</si></sst>`
	values, _ := read(t, workbook(t, header+row(2, `<v>1</v>`), map[string]string{"xl/sharedStrings.xml": shared}), "")
	require.Contains(t, values, "the workbook is corrupt")
}
