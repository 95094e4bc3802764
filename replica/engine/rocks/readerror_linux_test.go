package rocks

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

const tableRecords = 20_000

// oneTable returns a database with a single table, the path of that, and how often damage has been reported.
func oneTable(t *testing.T) (s *store, table string, reports *atomic.Int64) {
	reports = new(atomic.Int64)
	e, err := newOpener(t, DefaultConfig()).Open(t.TempDir(), engine.Options{Damaged: func(error) { reports.Add(1) }})
	require.NoError(t, err)
	t.Cleanup(func() { _ = e.Close() })
	s = e.(*store)
	fill(t, s, tableRecords, 0)
	require.NoError(t, s.Flush())
	require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
	require.Len(t, tablesIn(s.dir), 1)
	return s, tablesIn(s.dir)[0], reports
}

func walkAndCount(s *store, o engine.IterOptions) (rows int, err error) {
	it, err := s.NewIter(o)
	if err != nil {
		return 0, err
	}
	defer it.Close()
	var p engine.Page
	for {
		if err := it.Next(1000, 1<<20, &p); err != nil || p.Len() == 0 {
			return rows, err
		}
		rows += p.Len()
	}
}

// swapFiles exchanges two files, also for the descriptors that this process has of the first.
func swapFiles(t *testing.T, path, other string) {
	replacement, err := os.Open(other)
	require.NoError(t, err)
	defer replacement.Close()
	links, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(t, err)
	for _, link := range links {
		if target, _ := os.Readlink(link); target == path {
			fd, _ := strconv.Atoi(filepath.Base(link))
			require.NoError(t, unix.Dup3(int(replacement.Fd()), fd, unix.O_CLOEXEC))
		}
	}
	require.NoError(t, unix.Renameat2(unix.AT_FDCWD, path, unix.AT_FDCWD, other, unix.RENAME_EXCHANGE))
}

// largeDirectory returns a directory whose size exceeds that of a table's footer. RocksDB would otherwise report a
// short file without trying to read it. On tmpfs, btrfs and XFS, the size depends on the entries.
func largeDirectory(t *testing.T) string {
	dir := t.TempDir()
	for i := range 64 {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "entry-"+strconv.Itoa(i)), nil, 0o600))
	}
	return dir
}

// A directory stands in for a bad sector: it opens, and every read fails.
func TestFailedReadsAreReportedAndMayPass(t *testing.T) {
	skip.IfShort(t)
	for name, read := range map[string]func(s *store, table string) error{
		"get": func(s *store, _ string) error {
			_, _, err := s.Get(fillKey(50), nil)
			return err
		},
		"walk": func(s *store, _ string) error {
			_, err := walkAndCount(s, engine.IterOptions{Direct: true})
			return err
		},
		"multi-get": func(s *store, _ string) error {
			return s.MultiGet([][]byte{fillKey(50), fillKey(70)}, new(engine.Page))
		},
		"merge":  func(s *store, _ string) error { return s.Compact(t.Context(), engine.CompactOptions{}) },
		"verify": (*store).VerifyFile,
	} {
		t.Run(name, func(t *testing.T) {
			s, table, reports := oneTable(t)
			aside := largeDirectory(t)
			swapFiles(t, table, aside)
			var failed *engine.ReadError
			require.ErrorAs(t, read(s, table), &failed)
			require.Positive(t, reports.Load())
			require.True(t, failed.Persists())

			swapFiles(t, table, aside)
			require.False(t, failed.Persists())
			fill(t, s, 1, 0)
			require.NoError(t, read(s, table))
			require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
			require.False(t, failed.Persists(), "the table is merged away")
			rows, err := walkAndCount(s, engine.IterOptions{})
			require.NoError(t, err)
			require.Equal(t, tableRecords, rows)
		})
	}
}

func TestOnlyFailedReadsNameAFile(t *testing.T) {
	for text, want := range map[string]string{
		"While reading /a: b/000012.sst: Input/output error":                      "000012.sst",
		"While opening /a/000012.sst: Permission denied":                          "000012.sst",
		"While reading file sequentially: /a/MANIFEST-000005: Input/output error": "MANIFEST-000005",
		"While opening /a/000012.sst: Too many open files":                        "",
		"While reading /a/000012.sst: Cannot allocate memory":                     "",
		"While appending to file: /a/000012.sst: Input/output error":              "",
	} {
		require.Equal(t, want, unreadFile(errors.New(text)), text)
	}
	require.Empty(t, unreadFile(&fs.PathError{Op: "open", Path: "000012.sst", Err: unix.ENFILE}))
}

func TestTableThatShrinksWhileOpenIsCorruption(t *testing.T) {
	skip.IfShort(t)
	for _, o := range []engine.IterOptions{{}, {Direct: true}, {Bulk: true}, {Reverse: true}} {
		s, table, reports := oneTable(t)
		info, err := os.Stat(table)
		require.NoError(t, err)
		_, _, err = s.Get(fillKey(0), nil) // caches the index, which lies at the end
		require.NoError(t, err)
		require.NoError(t, os.Truncate(table, info.Size()/2|1))
		_, err = walkAndCount(s, o)
		require.ErrorIs(t, err, engine.ErrCorruption)
		require.ErrorContains(t, err, "has shrunk")
		require.Positive(t, reports.Load())
		require.ErrorIs(t, s.VerifyFile(table), engine.ErrCorruption)
		require.ErrorIs(t, s.Compact(t.Context(), engine.CompactOptions{}), engine.ErrCorruption)
	}
}
