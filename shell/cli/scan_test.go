package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestLongCursorGoesToAFileIfPossible(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	long := client.Cursor(strings.Repeat("c", LongestCursor+1))
	require.EqualValues(t, long[1:], (&StoppedScan{Cursor: long[1:]}).shownCursor())
	require.EqualValues(t, long, (&StoppedScan{Cursor: long, NoFiles: true}).shownCursor())

	saved, err := os.ReadFile(strings.TrimPrefix((&StoppedScan{Cursor: long}).shownCursor(), "file:"))
	require.NoError(t, err)
	require.EqualValues(t, long, saved)

	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	require.EqualValues(t, long, (&StoppedScan{Cursor: long}).shownCursor())
}
