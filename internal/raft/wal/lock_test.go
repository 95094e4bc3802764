package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogHasOneWriterAtATime(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		s, err := Open(Options{Dir: dir, maxSegment: tinySegment})
		require.NoError(t, err)
		_, err = Open(Options{Dir: dir})
		require.ErrorContains(t, err, "is in use by another server")
		require.NoError(t, s.Close())
	}
}
