package node

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBackupKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("07", 32)+"\n"), 0o600))
	for _, reference := range []string{file, "file:" + file, "cmd:cat " + file} {
		got, err := backupKey(reference)
		require.NoError(t, err)
		require.Equal(t, bytes.Repeat([]byte{7}, 32), got)
	}
	for _, reference := range []string{"cmd:false", "cmd:echo short"} {
		_, err := backupKey(reference)
		require.Error(t, err)
	}
}
