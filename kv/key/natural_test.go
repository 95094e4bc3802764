package key

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNaturalForm(t *testing.T) {
	for _, k := range []string{"", "a", "/", "//", "/é/\x00//"} {
		ordered, flat := AppendOrdered(nil, k), []byte("\x00\x00"+k)
		require.Equal(t, k, string(AppendUnordered(nil, flat)))
		require.True(t, Is(ordered, k) && Is(flat, k))
		require.False(t, Is(ordered, "b"))
		for _, row := range [][2][]byte{
			{append(AppendRow(nil, 7, RowRecord), ordered...), append(AppendRow(nil, 7, RowRecord), flat...)},
			{AppendIndex(nil, 7, k, ordered), AppendIndex(nil, 7, k, flat)},
			{AppendIndexEnd(nil, 7, k), AppendIndexEnd(nil, 7, k)},
			{AppendNumbered(nil, 7, RowSession, 1<<52|slash), AppendNumbered(nil, 7, RowSession, 1<<52|slash)},
		} {
			for range 2 {
				FlattenRow(row[0])
				require.Equal(t, row[1], row[0], "%q", k)
			}
		}
	}
}

// Bounds of ranges come from clients, and can end anywhere.
func TestEveryBeginningOfARowCanBeFlattened(t *testing.T) {
	k := AppendOrdered(nil, "a/b")
	for _, row := range [][]byte{append(AppendRow(nil, 7, RowRecord), k...), AppendIndex(nil, 7, "i", k)} {
		whole := bytes.Clone(row)
		FlattenRow(whole)
		require.Contains(t, string(whole), "\x00\x00a/b")
		for n := range row {
			part := bytes.Clone(row[:n])
			FlattenRow(part)
			require.Equal(t, whole[:n], part)

			ordered, _ := RecordOf(part)
			require.True(t, strings.HasPrefix("a/b", string(AppendUnordered(nil, ordered))))
		}
	}
}

func TestOnlyTheMarkOfASlashStandsForOne(t *testing.T) {
	require.False(t, Is(AppendOrdered(nil, "a-b"), "a/b"))
	require.False(t, Is(AppendOrdered(nil, "a/b"), "a-b"))
}
