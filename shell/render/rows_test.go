package render

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/oddtext"
	"github.com/arionkv/arion/test/seed"
)

func addRows(r Result, rows [][]any) error {
	return AddRows(r, len(rows), func() func([]any, int) []any {
		return func(dst []any, i int) []any { return append(dst, rows[i]...) }
	})
}

func TestPagesPrintLikeSingleRows(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	r := seed.Rand(t)
	rows := make([][]any, 4*rowsPerTask)
	for i := range rows {
		rows[i] = []any{Bytes(oddtext.Bytes(r)), i, storedText(oddtext.Text(r))}
	}
	line := func(p *Printer, row []any) string { return p.Text(row[0]) + " " + p.Text(row[2]) }
	for _, format := range FormatNames() {
		shape := Shape{Verb: "select", Columns: Columns("hash_key", "n", "value")}
		if format != string(Wide) {
			shape.Line = line
		}
		var want, got strings.Builder
		single := (&Printer{Out: &want, Err: &want, Format: Format(format)}).Begin(shape)
		for _, row := range rows {
			require.NoError(t, single.Row(row...))
		}
		written := want.Len()
		paged, cut := (&Printer{Out: &got, Err: &got, Format: Format(format)}).Begin(shape), r.IntN(rowsPerTask)
		require.NoError(t, errors.Join(addRows(paged, nil), addRows(paged, rows[:cut]), addRows(paged, rows[cut:])))
		require.Equal(t, written, got.Len(), "%s must not hold rows back", format)
		require.NoError(t, errors.Join(single.Done(Summary{}), paged.Done(Summary{})))
		require.Equal(t, want.String(), got.String(), format)
	}
}

func TestFailedWriteOfAPageIsReported(t *testing.T) {
	in, out := io.Pipe()
	require.NoError(t, in.Close())
	result := (&Printer{Out: out, Format: CSV}).Begin(Shape{Columns: Columns("n")})
	require.ErrorIs(t, addRows(result, [][]any{{1}}), io.ErrClosedPipe)
}

// The web console limits its memory by refusing further output.
func TestFailedWriteStopsTheFormattingOfAPage(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	const rows = 2 * rowsPerTask
	in, out := io.Pipe()
	require.NoError(t, in.Close())
	result := (&Printer{Out: out, Format: Plain}).Begin(Shape{Columns: Columns("value")})
	value := make(Bytes, 100<<10)
	var formatted atomic.Int64
	require.ErrorIs(t, AddRows(result, rows, func() func([]any, int) []any {
		return func(dst []any, _ int) []any {
			formatted.Add(1)
			return append(dst, value)
		}
	}), io.ErrClosedPipe)
	require.Less(t, formatted.Load(), int64(rows/4))
}

func TestLargeRowsOfAPageKeepTheirOrder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	var want, got strings.Builder
	rows := make([][]any, 2*rowsPerTask)
	for i := range rows {
		text := fmt.Sprintf("%010000d", i)
		rows[i] = []any{Bytes(text)}
		want.WriteString(text + "\n")
	}
	require.NoError(t, addRows((&Printer{Out: &got, Format: Plain}).Begin(Shape{Columns: Columns("n")}), rows))
	require.Zero(t, strings.Compare(want.String(), got.String()))
}

func TestPanicInFormattingReachesTheCaller(t *testing.T) {
	result := (&Printer{Out: io.Discard, Format: CSV}).Begin(Shape{Columns: Columns("n")})
	require.Panics(t, func() { _ = AddRows(result, 1, func() func([]any, int) []any { panic("bug") }) })
}
