package bulk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnfinishedOutputRemovesOnlyItsOwnFile(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	require.NoError(t, os.Symlink("file", "link"))
	for _, name := range []string{"link", "file", "new"} {
		o, err := createOutput(name, true)
		require.NoError(t, err)
		o.close()
	}
	left, err := filepath.Glob("*")
	require.NoError(t, err)
	require.Equal(t, []string{"file", "link"}, left)
}
