package xlsx

import (
	"bytes"
	"compress/flate"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/arionkv/arion/shell/transfer"
)

func TestWhatASheetCannotHoldIsRefused(t *testing.T) {
	w, err := Create(io.Discard, []transfer.Column{{Name: "a"}})
	require.NoError(t, err)
	require.ErrorContains(t, w.Write(transfer.CellsOf(strings.Repeat("😀", 16384))), "only 32767 characters")
	w.(*writer).rows = excelize.TotalRows - 1
	require.NoError(t, w.Write(transfer.CellsOf("last")))
	require.ErrorContains(t, w.Write(transfer.CellsOf("more")), "only 1048575 records")
	require.NoError(t, w.Close())
}

func TestLongIntegersAmongFloatsKeepTheirDigits(t *testing.T) {
	w := &writer{rows: 1}
	for _, text := range []string{"18446744073709551616", "-9223372036854775808", "1234567890123456"} {
		require.Equal(t, excelize.Cell{Value: text}, w.cellOf(transfer.FloatColumn, text))
	}
	for text, want := range map[string]any{
		"-123456789012345": -123456789012345.0, "100000000000000000000": 1e20, "1e300": 1e300,
		"0.30000000000000004": 0.30000000000000004,
	} {
		require.Equal(t, want, w.cellOf(transfer.FloatColumn, text))
	}
}

func TestMonotonousSheetStaysWithinTheRatio(t *testing.T) {
	var packed bytes.Buffer
	sheet := make([]byte, 1<<20)
	p, err := newPacker(&packed)
	require.NoError(t, err)
	_, err = p.Write(sheet)
	require.NoError(t, err)
	require.NoError(t, p.Close())
	require.GreaterOrEqual(t, packed.Len(), len(sheet)/maxRatio)
	got, err := io.ReadAll(flate.NewReader(&packed))
	require.NoError(t, err)
	require.Equal(t, sheet, got)
}
