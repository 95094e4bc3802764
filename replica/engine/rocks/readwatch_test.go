package rocks

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// layered is a closed database with several tables in its last level, and above them tables with
// newer values, deletes and a range deletion. A lost read shows as a missing or an outdated row.
type layered struct {
	opener *Opener
	dir    string
	rows   map[string]string
	keys   [][]byte // that were ever written, in order
}

func newLayered(t *testing.T) *layered {
	c := tiny()
	c.TableBytes, c.LevelBytes = 8<<10, 1<<20
	l := &layered{opener: newOpener(t, c), dir: filepath.Join(t.TempDir(), "sound"), rows: map[string]string{}}
	s, noise := open(t, l.opener, l.dir), rand.NewChaCha8([32]byte{})
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad}))
	var b engine.Batch
	put := func(k []byte) {
		value := make([]byte, 400)
		_, _ = noise.Read(value)
		b.Put(k, value)
		l.rows[string(k)] = string(value)
	}
	flush := func() {
		require.NoError(t, s.Apply(&b))
		require.NoError(t, s.Flush())
		b.Reset()
	}
	for i := range 100 {
		l.keys = append(l.keys, fmt.Appendf(nil, "\x12\x34\x00\x01h%03d", i))
		put(l.keys[i])
	}
	flush()
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	for i := 0; i < len(l.keys); i += 9 {
		put(l.keys[i])
		b.Delete(l.keys[i/2])
		delete(l.rows, string(l.keys[i/2]))
	}
	flush()
	b.DeleteRange(l.keys[55], l.keys[70])
	for _, k := range l.keys[55:70] {
		delete(l.rows, string(k))
	}
	flush()
	require.GreaterOrEqual(t, int(s.Stats().TableFiles-s.Stats().Level0Files), 3)
	require.NoError(t, s.Close())
	c.TableBytes = 1 << 30 // beside which its garbage is not worth a compaction
	l.opener = newOpener(t, c)
	return l
}

// scan fails the test if a row is wrong, even if an error follows, or if rows are missing without an error.
func (l *layered) scan(t *testing.T, s *store, o engine.IterOptions, what string) error {
	want := slices.Sorted(maps.Keys(l.rows))
	want = slices.DeleteFunc(want, func(k string) bool { return k < string(o.Lower) || o.Upper != nil && k >= string(o.Upper) })
	if o.Reverse {
		slices.Reverse(want)
	}
	it, err := s.NewIter(o)
	require.NoError(t, err)
	defer it.Close()
	var p engine.Page
	for {
		if err := it.Next(7, 1<<20, &p); err != nil {
			require.Error(t, it.Next(7, 1<<20, &p), "%s: a failed iterator goes on", what)
			return err
		}
		if p.Len() == 0 {
			require.Zero(t, len(want), "%s: rows are missing", what)
			return nil
		}
		for i := range p.Len() {
			require.True(t, len(want) > 0 && want[0] == string(p.Key(i)) && l.rows[want[0]] == string(p.Value(i)), "%s: wrong row %q", what, p.Key(i))
			want = want[1:]
		}
	}
}

// read reads s in every way, and returns the errors. What is answered must be right.
func (l *layered) read(t *testing.T, s *store, what string) (errs []error) {
	for _, o := range []engine.IterOptions{
		{Bulk: true}, {Bulk: true, Reverse: true}, {Bulk: true, Lower: l.keys[56], Upper: l.keys[99]}, {Bulk: true, Reverse: true, Upper: l.keys[69]},
	} {
		errs = append(errs, l.scan(t, s, o, what))
	}
	var p engine.Page
	err := s.MultiGet(l.keys, &p)
	errs = append(errs, err)
	for i, k := range l.keys {
		want, there := l.rows[string(k)]
		require.True(t, err != nil || p.Found(i) == there && (!there || string(p.Value(i)) == want), "%s: multi-get of %q", what, k)
		value, found, err := s.Get(k, nil)
		require.True(t, err != nil || found == there && string(value) == want, "%s: get of %q", what, k)
		errs = append(errs, err)
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// readDamaged reads a copy of the database in which one file has other content, and if compact is set,
// again after a compaction. It reports whether anything failed.
func (l *layered) readDamaged(t *testing.T, name string, content []byte, what string, compact bool) (failed bool) {
	dir := l.dir + "-damaged"
	snapshotFiles(t, l.dir, dir)
	defer func() { require.NoError(t, os.RemoveAll(dir)) }()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	opener, err := NewOpener(l.opener.cfg) // a cache would still have the blocks of the last copy
	require.NoError(t, err)
	defer func() { require.NoError(t, opener.Close()) }()
	var errs []error
	if r, err := OpenReadOnly(dir); err == nil {
		errs = l.read(t, &r.s, what+", read-only")
		r.Close()
	}
	verdict := VerifyFile(filepath.Join(dir, name))
	e, err := opener.Open(dir, engine.Options{MustExist: true})
	if err != nil {
		require.True(t, verdict != nil || name == "CURRENT", "%s: passes verification, but: %v", what, err)
		return true
	}
	errs = append(errs, l.read(t, e.(*store), what)...)
	if compact {
		_ = e.Compact(t.Context(), engine.CompactOptions{}) // it may fail, but must lose nothing
		errs = append(errs, l.read(t, e.(*store), what+", compacted")...)
	}
	_ = e.Close() // reports the failed compaction again
	for _, err := range errs {
		require.ErrorIs(t, err, engine.ErrCorruption, what)
		require.Error(t, verdict, "%s: passes verification, but: %v", what, err)
	}
	return len(errs) > 0
}

// TestDamageIsRightOrLoud flips a bit in each part of each file that a database is read from: every data
// block, the filter, index, range deletions and properties, the footer, and the records of the manifest.
func TestDamageIsRightOrLoud(t *testing.T) {
	skip.IfShort(t)
	l := newLayered(t)
	for _, path := range slices.Concat(tablesIn(l.dir), durable.Glob(l.dir, manifestPrefix+"*"), durable.Glob(l.dir, "CURRENT")) {
		sound, err := os.ReadFile(path)
		require.NoError(t, err)
		name, failures := filepath.Base(path), 0
		for _, at := range partsOf(name, sound) {
			damaged := bytes.Clone(sound)
			damaged[at] ^= 1 << (at % 8)
			// RocksDB rests for a second after a failed compaction, so only the first block gets one.
			if l.readDamaged(t, name, damaged, fmt.Sprintf("byte %d of %s", at, name), at == 0) {
				failures++
			}
		}
		require.Positive(t, failures, name)
	}
}

// partsOf returns an offset in each part of a file.
func partsOf(name string, content []byte) (offsets []int) {
	switch {
	case name == "CURRENT":
		return []int{0, len(content) - 2, len(content) - 1}
	case filepath.Ext(name) != ".sst":
		for at := 0; at < len(content); at += recordBytes(content[at:]) {
			offsets = append(offsets, at, at+4, at+5, at+logTypeAt, at+logHeaderBytes)
		}
		return offsets
	}
	// Data blocks have 4 KB. The small blocks behind them take a little over one, most of it properties.
	const dataStep, metaBytes, metaStep = 3000, 1300, 59
	at := 0
	for ; at < len(content)-metaBytes; at += dataStep {
		offsets = append(offsets, at)
	}
	for at = max(0, len(content)-metaBytes); at < len(content); at += metaStep {
		offsets = append(offsets, at)
	}
	return append(offsets, len(content)-footerBytes, len(content)-footerBytes+1, len(content)-1)
}

// TestReadErrorIsNeverLost makes the reads of each table fail in turn, as a failing disk does.
func TestReadErrorIsNeverLost(t *testing.T) {
	l := newLayered(t)
	for _, path := range tablesIn(l.dir) {
		s := open(t, newOpener(t, l.opener.cfg), l.dir)                           // with an empty cache
		require.NoError(t, l.scan(t, s, engine.IterOptions{Bulk: true}, "sound")) // opens the tables, and caches no data
		mend := breakReads(t, path)
		errs := l.read(t, s, path)
		mend()
		if info, err := os.Stat(path); err == nil && info.Size() > 4<<10 { // else it has a range deletion and no data
			require.NotEmpty(t, errs, path)
		}
		require.Empty(t, l.read(t, s, path+", mended"))
		require.NoError(t, s.Close())
	}
}

// breakReads puts a directory behind the descriptor by which this process has the file open.
func breakReads(t *testing.T, path string) (mend func()) {
	path, err := filepath.EvalSymlinks(path)
	require.NoError(t, err)
	links := durable.Glob("/proc/self/fd", "*")
	if len(links) == 0 {
		t.Skip("this system has no /proc")
	}
	at := slices.IndexFunc(links, func(link string) bool {
		target, _ := os.Readlink(link)
		return target == path
	})
	require.GreaterOrEqual(t, at, 0, "%s is not open", path)
	fd, err := strconv.Atoi(filepath.Base(links[at]))
	require.NoError(t, err)
	replace := func(by string) {
		f, err := os.Open(by)
		require.NoError(t, err)
		require.NoError(t, unix.Dup2(int(f.Fd()), fd))
		require.NoError(t, f.Close())
	}
	replace(filepath.Dir(path))
	return func() { replace(path) }
}

// Tables are opened when a read first reaches them, so damage to a footer may be met in the middle of a scan.
func TestTableThatDoesNotOpenFailsTheScan(t *testing.T) {
	c := tiny()
	c.OpenFiles, c.TableBytes, c.QuietAfter = minOpenFiles, 4<<10, 0
	l := &layered{opener: newOpener(t, c), dir: t.TempDir(), rows: map[string]string{}}
	s := open(t, l.opener, l.dir)
	for i := range 2 * minOpenFiles {
		k := fmt.Sprintf("key %02d", i)
		l.rows[k] = k
		require.NoError(t, s.Ingest([]string{tableOf(t, k)}))
	}
	for _, reverse := range []bool{false, true} {
		o := engine.IterOptions{Reverse: reverse}
		require.NoError(t, l.scan(t, s, o, "sound"))
		path := tablesIn(l.dir)[minOpenFiles] // closed again by now
		require.NoError(t, os.Rename(path, path+".away"))
		require.Error(t, l.scan(t, s, o, "missing"))
		require.NoError(t, os.Rename(path+".away", path))
	}
}
