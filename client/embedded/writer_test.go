//go:build unix

package embedded

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// losePower closes w as if the machine had stopped, with its log on disk up to an offset only.
func losePower(t *testing.T, w *writer, onDisk uint64) {
	_, err := w.file.WriteAt(make([]byte, w.end-onDisk), int64(onDisk))
	require.NoError(t, err)
	atomic.AddUint64(field(w.current, bootAt), 1)
	require.NoError(t, w.close())
}

func TestUpToIsNeverAheadOfWhatSurvived(t *testing.T) {
	dir := t.TempDir()
	w, _ := openTest(t, dir)
	put(t, w, "h", "a", "1", 0)
	require.NoError(t, w.mark("first", 1000))
	require.NoError(t, w.close())
	w, _ = openTest(t, dir)
	require.NoError(t, w.grow(0)) // the time is carried through a restart and into the next generation
	onDisk := w.end
	put(t, w, "h", "a", "2", 0)
	require.NoError(t, w.mark("second", 2000))
	for range 2 {
		losePower(t, w, onDisk)
		var r *Reader
		w, r = openTest(t, dir)
		require.Equal(t, []any{"a=1", "first", int64(1000)}, []any{contents(r), w.cursor, r.UpTo().UnixMilli()})
	}
	require.NoError(t, w.close())
}

// On a full disk the follower tries the same changes again every second.
func TestFailedWritesLeaveNoTrace(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	put(t, w, "h", "a", "1", 0)
	require.NoError(t, w.mark("first", 1000))
	writable, live := w.file, w.live
	w.file = nil // every write fails
	for range 3 {
		require.Error(t, w.append(&record{key: []byte("\x00\x01ha")}))
		require.Error(t, w.append(&record{key: []byte("\x00\x01hb")}))
		require.Error(t, w.remove([]byte("\x00\x01ha")))
		require.Error(t, w.mark("second", 2000))
	}
	w.file = writable
	require.Equal(t, []any{"a=1", "first", int64(1000), live}, []any{contents(r), w.cursor, r.UpTo().UnixMilli(), w.live})
	require.NoError(t, w.grow(0))
	put(t, w, "h", "b", "2", 0)
	require.Equal(t, "a=1 b=2", contents(r))
	require.NoError(t, w.close())
}

func TestWriterOfARemovedDirectoryMakesWayForTheNext(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "copy")
	old, r := openTest(t, dir)
	put(t, old, "h", "a", "old", 0)
	require.NoError(t, os.RemoveAll(dir))
	next, _ := openTest(t, dir)
	put(t, next, "h", "a", "new", 0)
	require.NoError(t, next.mark("cursor", 5))

	require.ErrorIs(t, old.grow(0), errRemoved)
	require.ErrorIs(t, old.anew(), errRemoved)
	require.NoError(t, old.close())
	require.Equal(t, "a=new", contents(r))
	require.NoError(t, next.close())
}
