//go:build unix

package embedded

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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

// The log is cut inside and between all records. What is restored is a state that the copy has
// been in, with the last mark before it.
func TestPowerLossAtEveryRecord(t *testing.T) {
	steps := []struct{ sortKey, value, contents, cursor string }{
		{"a", "1", "a=1", ""},
		{"", "", "a=1", "c1"},
		{"b", "2", "a=1 b=2", "c1"},
		{"a", "", "b=2", "c1"},
		{"", "", "b=2", "c2"},
		{"a", "3", "a=3 b=2", "c2"},
	}
	for last, want := range steps[:len(steps)-1] {
		for _, torn := range []uint64{0, recordHeader} {
			w, _ := openTest(t, t.TempDir())
			var ends []uint64
			for _, s := range steps {
				switch {
				case s.sortKey == "":
					require.NoError(t, w.mark(s.cursor, 5))
				case s.value == "":
					require.NoError(t, w.remove(encode(nil, []byte("h"), []byte(s.sortKey))))
				default:
					put(t, w, "h", s.sortKey, s.value, 0)
				}
				ends = append(ends, w.end)
			}
			losePower(t, w, ends[last]+torn)
			w, r := openTest(t, w.dir)
			require.Equal(t, []string{want.contents, want.cursor}, []string{contents(r), w.cursor}, "after step %d", last)
			_, err := OpenReadOnly(w.dir)
			require.Equal(t, want.cursor != "", err == nil, "only a copy with a mark is complete")
			require.NoError(t, w.close())
		}
	}
}

// The log is the truth: whatever else is wrong is made from it again.
func TestAllButTheLogCanBeRebuilt(t *testing.T) {
	set := func(at int, n uint64) func(*writer) error {
		return func(w *writer) error { atomic.StoreUint64(field(w.current, at), n); return nil }
	}
	for name, damage := range map[string]func(*writer) error{
		"no index":           func(w *writer) error { return os.Remove(indexPath(w.dir, 1)) },
		"short index":        func(w *writer) error { return os.Truncate(indexPath(w.dir, 1), 4096) },
		"zeroed index":       func(w *writer) error { clear(w.gen.index); return nil },
		"end behind the log": set(endAt, 1<<40),
		"mark at no record":  set(positionAt, 1<<20),
		"died between two slots": func(w *writer) error {
			w.vouch(0)
			_, slot := w.gen.findDocument([]byte("\x00\x01h"), hashOfDocument([]byte("\x00\x01h")))
			*slot = 0
			return nil
		},
	} {
		w, _ := openTest(t, t.TempDir())
		put(t, w, "h", "a", "1", 0)
		require.NoError(t, errors.Join(w.mark("cursor", 5), damage(w), w.close()))
		w, r := openTest(t, w.dir)
		put(t, w, "h", "b", "2", 0)
		require.Equal(t, []string{"a=1 b=2", "cursor"}, []string{contents(r), w.cursor}, name)
		require.NoError(t, w.close())
	}
}

func TestOldGenerationsLeaveTheDisk(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	logs := func() []string {
		names, err := fs.Glob(os.DirFS(w.dir), "*.log")
		require.NoError(t, err)
		return names
	}
	put(t, w, "h", "a", "old", 0)
	require.NoError(t, errors.Join(w.mark("old", 5), w.grow(0)))
	require.Equal(t, []string{"2.log"}, logs())

	// A new copy is begun, begun again, grows, and its process ends.
	require.NoError(t, errors.Join(w.anew(), w.anew()))
	put(t, w, "h", "a", "half", 0)
	require.NoError(t, w.grow(0))
	require.Equal(t, []string{"2.log", "5.log"}, logs())
	require.NoError(t, w.close())
	w, _ = openTest(t, w.dir)
	require.Len(t, logs(), 1)
	require.Equal(t, []string{"a=old", "old"}, []string{contents(r), w.cursor})
	require.NoError(t, w.close())
}

// Small generations reach both of their limits all the time: the end of the log and the load of the index.
func TestCrowdedGenerationsAgainstAMap(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	w, r := openTest(t, t.TempDir())
	for round := range 16 {
		small, err := w.successor(w.gen.number+1, 4096, 16<<(round%2))
		require.NoError(t, err)
		w.replace(small)
		w.show()
		want, first := map[string]string{}, w.gen.number
		for w.gen.number == first {
			switch s := fmt.Sprintf("%02d", rnd.IntN(16)); rnd.IntN(8) {
			case 0:
				require.NoError(t, w.remove(encode(nil, []byte("h"), []byte(s))))
				delete(want, s)
			case 1:
				require.NoError(t, w.wipe(func(_, sortKey []byte, _ time.Time) bool { return string(sortKey) > s }))
				maps.DeleteFunc(want, func(k, _ string) bool { return k > s })
			case 2:
				require.NoError(t, w.mark(strings.Repeat("c", 1+rnd.IntN(200)), 5))
			default:
				value := strings.Repeat("v", rnd.IntN(50))
				put(t, w, "h", s, value, 0)
				want[s] = s + "=" + value
			}
			live := 0
			for _, text := range want {
				live += (recordHeader + len("\x00\x01h") + len(text) - len("=") + 7) &^ 7
			}
			require.Equal(t, strings.Join(slices.Sorted(maps.Values(want)), " "), contents(r), "round %d", round)
			require.EqualValues(t, live, w.live)
		}
	}
	require.NoError(t, w.close())
}

func TestLongestCursorLeavesItsNeighboursAlone(t *testing.T) {
	w, err := openWriterOf(t.TempDir(), "temp")
	require.NoError(t, err)
	require.NoError(t, w.mark("cursor", 5))
	longest := func(letter string) string { return strings.Repeat(letter, roomSize-8) }
	w.reach(longest("a"))
	before := atomic.LoadUint64(field(w.current, roomAt))
	w.reach(longest("b"))
	require.Equal(t, longest("b"), w.reached())
	atomic.StoreUint64(field(w.current, roomAt), before) // as if the process had died just before the switch
	require.Equal(t, longest("a"), w.reached())
	w.reach(longest("c") + "c")
	require.Empty(t, w.reached(), "an older one must not stay")
	require.NoError(t, checkTable(w.current, w.dir, "temp"))
	require.NoError(t, w.close())
}

// A directory in the place of a file makes its creation fail, also for root.
func TestFailedCompactionKeepsTheOldGeneration(t *testing.T) {
	for _, path := range []func(string, uint64) string{logPath, indexPath} {
		w, r := openTest(t, t.TempDir())
		put(t, w, "h", "a", "1", 0)
		require.NoError(t, w.mark("cursor", 1000))
		blocked := path(w.dir, w.gen.number+1)
		require.NoError(t, os.Mkdir(blocked, 0o700))
		require.ErrorContains(t, w.grow(0), blocked)
		require.ErrorContains(t, w.anew(), blocked)
		put(t, w, "h", "b", "2", 0)
		require.Equal(t, "a=1 b=2", contents(r))

		require.NoError(t, os.Remove(blocked))
		require.NoError(t, w.grow(0))
		require.Equal(t, []any{"a=1 b=2", "cursor"}, []any{contents(r), w.cursor})
		require.NoError(t, w.close())
	}
}

func TestFailedRecoveryKeepsTheLogAndReleasesTheLock(t *testing.T) {
	dir := t.TempDir()
	w, _ := openTest(t, dir)
	put(t, w, "h", "a", "1", 0)
	require.NoError(t, w.mark("cursor", 1000))
	blocked := indexPath(dir, w.gen.number+1)
	require.NoError(t, os.Mkdir(blocked, 0o700))
	losePower(t, w, w.end)
	_, err := openWriter(dir)
	require.ErrorContains(t, err, blocked)

	require.NoError(t, os.Remove(blocked))
	w, r := openTest(t, dir)
	require.Equal(t, []any{"a=1", "cursor"}, []any{contents(r), w.cursor})
	require.NoError(t, w.close())
}

// An idle table fills the log too, with a mark every second.
func TestRecordsAndMarksAtTheVeryEndOfALog(t *testing.T) {
	const logSize, overhead = 4096, logHeader + recordHeader + len("..ha")
	for free := 0; free <= 56; free += alignment {
		dir := t.TempDir()
		w, _ := openTest(t, dir)
		small, err := w.successor(w.gen.number+1, logSize, 8)
		require.NoError(t, err)
		w.replace(small)
		w.show()
		value := strings.Repeat("v", logSize-overhead-free)
		put(t, w, "h", "a", value, 0)
		require.NoError(t, w.mark("cursor", 1000))
		losePower(t, w, w.end)

		w, r := openTest(t, dir)
		require.Equal(t, []any{"a=" + value, "cursor"}, []any{contents(r), w.cursor}, "%d bytes free", free)
		require.NoError(t, w.close())
	}
}

// A directory that was renamed counts as removed, and its writer tells the readers to leave it. Opened
// under the new name it must start over, since it no longer says which generation was complete.
func TestRenamedDirectoryIsCopiedAnew(t *testing.T) {
	before, after := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "copy")
	w, _ := openTest(t, before)
	put(t, w, "h", "a", "1", 0)
	require.NoError(t, w.mark("cursor", 1000))
	require.NoError(t, os.Rename(before, after))
	require.NoError(t, w.close())

	w, r := openTest(t, after)
	require.Empty(t, w.cursor)
	require.Empty(t, contents(r))
	_, err := OpenReadOnly(after)
	require.ErrorContains(t, err, "the copy is still being made")
	require.NoError(t, w.close())
}

// Recovery takes a record above the limit for a torn one, and would drop all that follow it.
func TestRecordThatRecoveryWouldNotAcceptIsRefused(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	k := encode(nil, []byte("h"), []byte("a"))
	err := w.append(&record{key: k, value: make([]byte, maxRecordSize-recordHeader-len(k)+1)})
	require.ErrorContains(t, err, "too large")
	require.Empty(t, contents(r))
	require.NoError(t, w.close())
}

// After a downgrade the log may have a format that this build would misread.
func TestLogOfAnotherFormatIsNeitherReadNorReplaced(t *testing.T) {
	dir := t.TempDir()
	w, _ := openTest(t, dir)
	require.NoError(t, w.mark("cursor", 1000))
	_, err := w.file.WriteAt([]byte{formatNumber + 1}, int64(len(logMagic)))
	require.NoError(t, err)
	require.NoError(t, w.close())

	_, err = openWriter(dir)
	require.ErrorContains(t, err, "has format 2")
	_, err = OpenReadOnly(dir)
	require.ErrorContains(t, err, "has format 2")
}
