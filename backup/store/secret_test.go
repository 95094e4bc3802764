package store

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

func TestConfiguredKeyEncrypts(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "key")
	_, err := Configured(dir, file)
	require.ErrorContains(t, err, file)

	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("ab", 32)), 0o600))
	stores, err := Configured(dir, file)
	require.NoError(t, err)
	at, err := stores.Open("file:.")
	require.NoError(t, err)
	require.NoError(t, at.Put(t.Context(), "object", 12, strings.NewReader("confidential")))
	stored, err := os.ReadFile(filepath.Join(dir, "object"))
	require.NoError(t, err)
	require.NotContains(t, string(stored), "confidential")
}
