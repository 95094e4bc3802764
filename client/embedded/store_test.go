//go:build unix

package embedded

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func openTest(t testing.TB, dir string) (*writer, *Reader) {
	w, err := openWriter(dir)
	require.NoError(t, err)
	r, err := openReader(dir, "")
	require.NoError(t, err)
	return w, r
}

func put(t testing.TB, w *writer, hashKey, sortKey, value string, expire uint32) {
	require.NoError(t, w.append(&record{key: encode(nil, []byte(hashKey), []byte(sortKey)), value: []byte(value), expire: expire}))
}

func TestReadsAndScans(t *testing.T) {
	dir := t.TempDir()
	w, r := openTest(t, dir)
	_, err := openWriter(dir)
	require.ErrorIs(t, err, ErrLocked)
	now := nowSec()
	put(t, w, "ada", "city", "Turin", 0)
	put(t, w, "ada", "born", "1815", now+100)
	put(t, w, "ada", "gone", "x", now-1)
	put(t, w, "ada", "", "", 0)
	put(t, w, "bob", "city", "Oslo", 0)
	put(t, w, "ada", "city", "London", 0)
	value, ok := r.Get([]byte("ada"), []byte("city"))
	require.True(t, ok)
	require.Equal(t, "London", string(value))
	value, ok = r.Get([]byte("ada"), nil)
	require.True(t, ok)
	require.NotNil(t, value)
	_, ok = r.Get([]byte("ada"), []byte("gone"))
	require.False(t, ok)
	require.Equal(t, []Record{{[]byte{}, []byte{}}, {[]byte("born"), []byte("1815")}, {[]byte("city"), []byte("London")}}, r.Scan([]byte("ada"), nil))
	require.Equal(t, []Record{{[]byte("city"), []byte("London")}}, r.Scan([]byte("ada"), []byte("c")))
	require.Equal(t, [][]byte{[]byte("London"), nil, []byte("Oslo"), nil}, r.MultiGet([][]byte{[]byte("ada"), []byte("bob")}, [][]byte{[]byte("city"), []byte("age")}))
	require.NoError(t, w.remove(encode(nil, []byte("ada"), []byte("city"))))
	require.Len(t, r.Scan([]byte("ada"), nil), 2)
	put(t, w, "ada", "city", "Paris", 0)
	require.Len(t, r.Scan([]byte("ada"), nil), 3)
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestRandom compares a copy with a map, over growth, restarts, and a torn end of the log.
func TestRandom(t *testing.T) {
	skip.IfShort(t)
	dir := t.TempDir()
	rnd := seed.Rand(t)
	want := map[string]string{}
	large := string(make([]byte, 10_000))
	for range 5 {
		w, r := openTest(t, dir)
		for range 8000 {
			h, s := fmt.Sprint("h", rnd.IntN(50)), fmt.Sprint(rnd.IntN(500))
			if k := h + "/" + s; rnd.IntN(4) == 0 {
				require.NoError(t, w.remove(encode(nil, []byte(h), []byte(s))))
				delete(want, k)
			} else {
				want[k] = fmt.Sprint(rnd.IntN(1000), large[:rnd.IntN(len(large))])
				put(t, w, h, s, want[k], 0)
			}
		}
		require.NoError(t, w.mark(fmt.Sprint("cursor", len(want)), 5))
		got := map[string]string{}
		for h := range 50 {
			for _, rec := range r.Scan(fmt.Append(nil, "h", h), nil) {
				got[fmt.Sprint("h", h, "/", string(rec.SortKey))] = string(rec.Value)
				value, ok := r.Get(fmt.Append(nil, "h", h), rec.SortKey)
				require.True(t, ok)
				require.Equal(t, string(rec.Value), string(value))
			}
		}
		require.Equal(t, want, got)
		path, end := logPath(dir, w.gen.number), int64(w.end)
		require.NoError(t, r.Close())
		require.NoError(t, w.close())
		if rnd.IntN(2) == 0 {
			continue // the process has ended
		}
		// The machine has stopped.
		current, err := mapFile(filepath.Join(dir, "current"), true)
		require.NoError(t, err)
		*field(current, bootAt)++
		require.NoError(t, syscall.Munmap(current))
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		require.NoError(t, err)
		_, err = f.WriteAt([]byte("half of a record that never was"), end)
		require.NoError(t, err)
		require.NoError(t, f.Close())
	}
	w, r := openTest(t, dir)
	require.Equal(t, fmt.Sprint("cursor", len(want)), w.cursor)
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestReadersDuringGrowth: whoever reads finds a record that is there all the time.
func TestReadersDuringGrowth(t *testing.T) {
	skip.IfShort(t)
	w, r := openTest(t, t.TempDir())
	put(t, w, "always", "s", "here", 0)
	var readers sync.WaitGroup
	done := make(chan struct{})
	for range 4 {
		readers.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				if v, ok := r.Get([]byte("always"), []byte("s")); !ok || string(v) != "here" {
					t.Errorf("got %q, %v", v, ok)
					return
				}
			}
		})
	}
	first := w.gen.number
	for i := 0; w.gen.number < first+2; i++ {
		put(t, w, "h", fmt.Sprint(i), "value", 0)
	}
	close(done)
	readers.Wait()
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestAnew: readers keep the old copy until the new one is whole.
func TestAnew(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	put(t, w, "h", "s", "old", 0)
	require.NoError(t, w.anew())
	put(t, w, "h", "s", "new", 0)
	v, _ := r.Get([]byte("h"), []byte("s"))
	require.Equal(t, "old", string(v))
	w.show()
	v, _ = r.Get([]byte("h"), []byte("s"))
	require.Equal(t, "new", string(v))
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// million opens a copy of a million records, and gives some of their hash keys.
func million(b *testing.B) (r *Reader, keys [][]byte) {
	w, r := openTest(b, b.TempDir())
	const records = 1_000_000
	value := string(make([]byte, 100))
	for i := range records {
		put(b, w, fmt.Sprint("user", i), "city", value, 0)
	}
	keys = make([][]byte, 1<<16)
	for i := range keys {
		keys[i] = fmt.Append(nil, "user", rand.IntN(records))
	}
	return r, keys
}

// BenchmarkGetAtRate reads a million times a second, on all processors together, and tells how long
// single reads take.
func BenchmarkGetAtRate(b *testing.B) {
	r, keys := million(b)
	threads := runtime.GOMAXPROCS(0)
	pause := time.Duration(threads) * time.Microsecond
	took := make([][]time.Duration, threads)
	b.ResetTimer()
	var readers sync.WaitGroup
	for n := range threads {
		readers.Go(func() {
			all := make([]time.Duration, 0, b.N/threads+1)
			field, next := []byte("city"), time.Now()
			for i := n; i < b.N; i += threads {
				now := time.Now()
				for now.Before(next) {
					now = time.Now()
				}
				r.Get(keys[i%len(keys)], field)
				all, next = append(all, time.Since(now)), next.Add(pause)
			}
			took[n] = all
		})
	}
	readers.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "reads/s")
	all := slices.Concat(took...)
	slices.Sort(all)
	for _, percent := range []int{50, 99} {
		b.ReportMetric(float64(all[len(all)*percent/100]), fmt.Sprintf("p%d-ns", percent))
	}
}

func BenchmarkGet(b *testing.B) {
	r, keys := million(b)
	field, buf := []byte("city"), make([]byte, 0, 128)
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		if _, ok := r.AppendValue(buf, keys[i%len(keys)], field); !ok {
			b.Fatal("missing")
		}
	}
}

func BenchmarkPut(b *testing.B) {
	w, _ := openTest(b, b.TempDir())
	value := make([]byte, 100)
	for i := range b.N {
		if err := w.append(&record{key: encode(nil, fmt.Append(nil, "user", i%1_000_000), []byte("city")), value: value}); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkStart opens a copy of 1 GB that a process has left.
func BenchmarkStart(b *testing.B) {
	dir := b.TempDir()
	w, _ := openTest(b, dir)
	value := string(make([]byte, 1000))
	for i := range 1_000_000 {
		put(b, w, fmt.Sprint("user", i), "city", value, 0)
	}
	require.NoError(b, w.close())
	for b.Loop() {
		w, err := openWriter(dir)
		require.NoError(b, err)
		require.NoError(b, w.close())
	}
}

// TestRestoreIsInterrupted: the next process finds all of the last generation, whatever the
// one before it had made of it.
func TestRestoreIsInterrupted(t *testing.T) {
	dir := t.TempDir()
	w, r := openTest(t, dir)
	for i := range 6000 { // so that the next generation has a large index
		put(t, w, fmt.Sprint(i), "s", "gone", 0)
		require.NoError(t, w.remove(encode(nil, fmt.Append(nil, i), []byte("s"))))
	}
	require.NoError(t, w.mark("first", 5))
	for i := range 8000 {
		put(t, w, fmt.Sprint(i), "s", fmt.Sprint(i), 0)
	}
	require.NoError(t, w.mark("last", 5))
	atomic.AddUint64(field(w.current, bootAt), 1) // the machine has stopped
	obstacle := logPath(dir, w.gen.number+2)      // restoring begins with a small index
	require.NoError(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o755))
	require.NoError(t, w.close())
	_, err := openWriter(dir)
	require.Error(t, err)
	require.NoError(t, os.RemoveAll(obstacle))
	w, err = openWriter(dir)
	require.NoError(t, err)
	require.Equal(t, "last", w.cursor)
	put(t, w, "one", "more", "", 0)
	for i := range 8000 {
		v, _ := r.Get(fmt.Append(nil, i), []byte("s"))
		require.Equal(t, fmt.Sprint(i), string(v))
	}
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestGrowthIsInterrupted: until there is another generation, what is written down for the
// next process is about this one.
func TestGrowthIsInterrupted(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	require.NoError(t, w.mark("cursor", 5))
	for i := range 5000 {
		put(t, w, fmt.Sprint(i), "s", "", 0)
	}
	end, done := w.end, make(chan struct{})
	go func() {
		defer close(done)
		for r.gen.Load().head.load(generationAt) == 1 {
			noted := r.gen.Load().head.load(endAt)
			if noted != end && r.gen.Load().head.load(generationAt) == 1 {
				t.Errorf("%d are written down, the log has %d", noted, end)
				return
			}
		}
	}()
	require.NoError(t, w.grow(0))
	<-done
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestExpiredRecordsGo: nobody tells of them again, so growth must leave them behind.
func TestExpiredRecordsGo(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	now := nowSec()
	put(t, w, "h", "stays", "", now+100)
	for i := range 100 {
		put(t, w, "h", fmt.Sprint(i), "gone", now)
	}
	require.NoError(t, w.grow(0))
	require.EqualValues(t, 2, w.used, "slots: of the record, and of the hash key")
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestReadAfterClose finds nothing, or what was there. It must not end the process.
func TestReadAfterClose(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	put(t, w, "h", "s", "v", 0)
	require.NoError(t, r.Close())
	require.NoError(t, r.Close())
	r.Get([]byte("h"), []byte("s"))
	r.Scan([]byte("h"), nil)
	r.Behind()
	require.NoError(t, w.close())
}

// TestFirstCopyIsBeingMade: it is not taken for an empty table.
func TestFirstCopyIsBeingMade(t *testing.T) {
	dir := t.TempDir()
	w, r := openTest(t, dir)
	_, err := OpenReadOnly(dir)
	require.ErrorContains(t, err, "still being made")
	require.NoError(t, w.mark("cursor", 5))
	complete, err := OpenReadOnly(dir)
	require.NoError(t, err)
	require.NoError(t, complete.Close())
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestReach: the next process goes on where this one was, but after a restart of the machine
// only where the log says.
func TestReach(t *testing.T) {
	dir := t.TempDir()
	again := func(w *writer) *writer {
		require.NoError(t, w.close())
		w, err := openWriter(dir)
		require.NoError(t, err)
		return w
	}
	w, r := openTest(t, dir)
	put(t, w, "h", "s", "v", 0)
	require.NoError(t, w.mark("marked", 5))
	w.reach("reached")
	w = again(w)
	require.Equal(t, "reached", w.cursor)
	require.NoError(t, w.grow(0))
	w = again(w)
	require.Equal(t, "reached", w.cursor)
	require.NoError(t, w.mark("marked again", 5))
	w.reach("lost")
	atomic.AddUint64(field(w.current, bootAt), 1)
	w = again(again(w))
	require.Equal(t, "marked again", w.cursor)
	w.reach("of the old copy")
	require.NoError(t, w.anew())
	w.reach("new")
	require.Equal(t, "of the old copy", w.reached())
	w.show()
	require.Empty(t, w.reached())
	w.reach(string(make([]byte, roomSize)))
	require.Empty(t, w.reached())
	require.NoError(t, r.Close())
	require.NoError(t, w.close())
}

// TestDirectoryIsRemoved: readers keep what they had until there is another copy.
func TestDirectoryIsRemoved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "copy")
	w, r := openTest(t, dir)
	put(t, w, "h", "s", "old", 0)
	require.False(t, w.removed())
	require.NoError(t, os.RemoveAll(dir))
	require.True(t, w.removed())
	w.abandon()
	get := func() string {
		v, _ := r.Get([]byte("h"), []byte("s"))
		return string(v)
	}
	require.Equal(t, "old", get())
	next, err := openWriter(dir)
	require.NoError(t, err)
	require.True(t, w.removed())
	require.NoError(t, w.close())
	put(t, next, "h", "s", "new", 0)
	require.Equal(t, "old", get())
	require.NoError(t, next.mark("cursor", 5))
	require.Equal(t, "new", get())
	require.NoError(t, r.Close())
	require.NoError(t, next.close())
}
