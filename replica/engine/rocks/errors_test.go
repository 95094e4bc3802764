package rocks

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// The other codes are provoked where they belong: damaged tables, full disks,
// cancelled compactions, lookups of too much.
func TestQuotaIsNoSpace(t *testing.T) {
	require.ErrorIs(t, markOf(codeOther, "IO error: While appending to file: x: Disk quota exceeded"), engine.ErrNoSpace)
	require.ErrorIs(t, markOf(codeOther, "IO error: While appending to file: x: Input/output error"), errOther)
}

func TestOpenTwiceIsRefused(t *testing.T) {
	o := newOpener(t, DefaultConfig())
	dir := t.TempDir()
	open(t, o, dir)
	_, err := o.Open(dir, engine.Options{})
	require.ErrorContains(t, err, dir)
}

// TestBackgroundErrorSurfaces makes the directory vanish: the flush fails, and
// so does what follows, until a new Open.
func TestBackgroundErrorSurfaces(t *testing.T) {
	skip.IfShort(t)
	o := newOpener(t, DefaultConfig())
	dir := filepath.Join(t.TempDir(), "db")
	e, err := o.Open(dir, engine.Options{})
	require.NoError(t, err)
	fill(t, e, 10, 0)
	require.NoError(t, os.RemoveAll(dir))
	require.Error(t, e.Flush())
	require.Error(t, e.Stats().BackgroundError)
	var b engine.Batch
	b.Put([]byte("k"), nil)
	require.Error(t, e.Apply(&b))
	_, found, err := e.Get(fillKey(0), nil)
	require.NoError(t, err, "reads go on")
	require.True(t, found)
	require.Error(t, e.Close())
	require.NoError(t, e.Close())
}

func TestManifestOfANewerRocksDBIsExplained(t *testing.T) {
	const newer, damaged = "Corruption: VersionEdit: new-file4 entry", "Corruption: block checksum mismatch"
	require.Contains(t, explain(newer), newer+" (the files may be intact but written by a newer RocksDB")
	require.Equal(t, damaged, explain(damaged))
}
