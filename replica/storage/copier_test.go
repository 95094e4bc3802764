package storage

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/replica/engine"
)

func TestCopyFollowsWhatChangedWhileTheReplicaRan(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	write := func(name, content string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(from, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(from, name), []byte(content), 0o644))
	}
	for _, name := range []string{"db-1/same.sst", "db-1/grows.sst", "db-1/goes.sst", "db-1/MANIFEST", "pin-2/sent.sst", "db-3.tmp/received.sst"} {
		write(name, "old")
	}
	c := newCopier(t.Context(), from, to, NewDisk(filepath.Dir(to), 0, obs.Discard()))
	require.NoError(t, c.copyTables(nil))
	require.NoError(t, os.WriteFile(to+"/db-1/same.sst", []byte("copied once"), 0o644))
	write("db-1/grows.sst", "old and new")
	write("db-1/MANIFEST", "new")
	write("db-1/comes.sst", "new")
	require.NoError(t, os.Remove(from+"/db-1/goes.sst"))
	require.NoError(t, c.finish())

	got := map[string]string{}
	paths, err := filepath.Glob(to + "/*/*")
	require.NoError(t, err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		got[path[len(to)+1:]] = string(content)
	}
	require.Equal(t, map[string]string{"db-1/same.sst": "copied once", "db-1/grows.sst": "old and new", "db-1/MANIFEST": "new", "db-1/comes.sst": "new"}, got)

	c = newCopier(t.Context(), from, to, NewDisk(to, math.MaxInt64/2, obs.Discard()))
	require.ErrorIs(t, c.copyTables(nil), engine.ErrNoSpace)
}
