package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForeignFileIsNoCursor(t *testing.T) {
	const foreign = `{"name":"a file of another program"}`
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("a")
		s.write("c", foreign)
		require.Contains(t, s.ends(ExitFailed, "changes -n 1 --cursor_file c"), "name another file")
		require.Equal(t, foreign, s.read("c"))
	})
}

// The records that are copied already would be missing from an index that is named later.
func TestResumedOxiaCopyKeepsItsIndexes(t *testing.T) {
	s := newShell(t)
	s.useOrdered()
	require.NoError(t, writeCursor("c", oxiaCursor{Copy: `namespace "default", indexes ["a" "b"], to "o"`}))
	const line = "copy_oxia 127.0.0.1:1 --cursor_file c --index b"
	s.rejects(map[string]string{line: "another copy", line + " --index a --index c": "another copy"})
	require.Contains(t, s.ends(ExitFailed, line+" --index a --index b"), "goes on from c")
}
