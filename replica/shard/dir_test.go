package shard

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The database may be the only copy of the shard.
func TestLostOrWrongCurrentCostsNoDatabase(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"lost":        os.Remove,
		"flipped bit": func(path string) error { return os.WriteFile(path, []byte("db-000003\n"), 0o644) },
	} {
		s := newSolo(t)
		require.NoError(t, s.machine.dataDir.markStarted())
		s.kill()
		require.NoError(t, spoil(filepath.Join(s.dir, currentFile)))
		s.begin()
		require.Equal(t, []string{"db-000001"}, s.files("db-*"), name)
	}
}

func TestWhatSurvivesACrashBeforeTheFirstEngine(t *testing.T) {
	for rooted, want := range map[bool][]string{
		false: {"base-8000-1", "load-1"},
		true:  {"base-8000-1", "db-000001", "load-1"},
	} {
		s := closedSolo(t, identity{Rooted: rooted})
		for _, name := range []string{"base-8000-1", "base-8000-2.tmp", "db-000001", "db-000002", "load-1", "staging-1.tmp"} {
			require.NoError(t, os.Mkdir(filepath.Join(s.dir, name), 0o755))
		}
		s.begin()
		require.Equal(t, want, s.files("*-*"))
	}
}

func TestUnreadableDirectoryIsRefusedAndLeftAlone(t *testing.T) {
	for _, tc := range []struct{ file, content, want string }{
		{identityFile, `{"format":2}`, "newer release"},
		{identityFile, `{}`, "format 0"},
		{identityFile, `{"form`, "damaged"},
		{currentFile, "", "damaged"},
		{currentFile, "db-000001/../..", "damaged"},
	} {
		s := newSolo(t)
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, tc.file), []byte(tc.content), 0o644))
		_, err := openDataDir(s.dir, s.id)
		require.ErrorContains(t, err, tc.want)
		_, err = Inspect(s.dir)
		require.ErrorContains(t, err, tc.want)
		require.True(t, HasData(s.dir))
		require.Len(t, s.files("db-*"), 1)
	}
}

func TestDirectoryOfAnotherShardIsRefused(t *testing.T) {
	s := closedSolo(t, identity{})
	for _, other := range []identity{{TableID: 1}, {Shard: 1}, {Group: 1}} {
		_, err := openDataDir(s.dir, other)
		require.ErrorContains(t, err, "belongs to", "%+v", other)
	}
}
