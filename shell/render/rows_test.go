package render

import (
	"errors"
	"io"
	"runtime"
	"strings"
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
