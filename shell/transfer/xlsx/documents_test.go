package xlsx

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

// documents reads a workbook with generated keys.
func documents(t *testing.T, file []byte, o transfer.Options) (keys, values []string) {
	o.Document, o.KeyPrefix = true, "p"
	r, err := transfer.NewReader("", bytes.NewReader(file), o)
	require.NoError(t, err)
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			require.NoError(t, r.(io.Closer).Close())
			return keys, values
		}
		require.NoError(t, err)
		keys, values = append(keys, string(record.HashKey)), append(values, string(record.Value))
	}
}

func TestEachSheetHasItsOwnKeys(t *testing.T) {
	file := workbook(t, header+row(2, `<v>1</v>`), nil)
	keyOf := func(sheet string) string {
		keys, _ := documents(t, file, transfer.Options{Sheet: sheet})
		return keys[0]
	}
	require.Equal(t, "p-000000001", keyOf(""))
	require.Equal(t, keyOf(""), keyOf("people"))
	require.NotEqual(t, keyOf(""), keyOf("Old"))
	require.Equal(t, keyOf("Old"), keyOf("OLD"))
}

func TestDecimalCommaLeavesNumericCellsAlone(t *testing.T) {
	file := workbook(t, header+row(2, `<v>1.125</v>`)+row(4, `t="str"><v>12,5</v>`)+row(5, `s="4"><v>2.125</v>`), nil)
	want := []string{`{"id":"k","v":1.125}`, `{"id":"k","v":12.5}`, `{"id":"k","v":2.125}`}
	named, err := transfer.ParseTypes([]string{"v=number"})
	require.NoError(t, err)
	survey := &transfer.Survey{}
	documents(t, file, transfer.Options{DecimalComma: true, Survey: survey})
	inferred, _ := survey.Conclude()
	for _, o := range []transfer.Options{{DecimalComma: true, Types: named}, {DecimalComma: true, Inferred: inferred}} {
		_, values := documents(t, file, o)
		require.Equal(t, want, values)
	}
}
