package durable

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGlobTakesItsDirectoryLiterally(t *testing.T) {
	top := t.TempDir()
	for _, path := range []string{"disk[1]/a/x.sst", "disk[1]/a/x.log", "disk1/a/y.sst"} {
		require.NoError(t, os.MkdirAll(filepath.Join(top, path), 0o700))
	}
	require.Equal(t, []string{top + "/disk[1]/a/x.sst"}, Glob(top+"/disk[1]", "*/*.sst"))
	require.Empty(t, Glob(top+"/*", "*/*.sst"))
}
