package rocks

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks/faultfs"
	"github.com/arionkv/arion/test/skip"
)

// A faultRun is a database whose file operations may fail. It tracks which numbered batches must survive a restart.
type faultRun struct {
	t                *testing.T
	opener           *Opener
	root             string
	e                engine.Engine // nil while the database is closed
	applied, durable uint64
	checkpointed     uint64
}

func newFaultRun(t *testing.T) *faultRun {
	root, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	r := &faultRun{t: t, opener: newOpener(t, DefaultConfig()), root: root}
	t.Cleanup(func() { _ = r.close() }) // the database may have failed
	return r
}

func (r *faultRun) dir() string { return filepath.Join(r.root, "db") }

func (r *faultRun) open() (err error) {
	r.e, err = r.opener.Open(r.dir(), engine.Options{})
	return err
}

func (r *faultRun) close() error {
	e := r.e
	if e == nil {
		return nil
	}
	r.e = nil
	return e.Close()
}

func (r *faultRun) apply() error {
	err := r.e.Apply(numbered(r.applied + 1))
	if err == nil {
		r.applied++
	}
	return err
}

func (r *faultRun) flush() error {
	err := r.e.Flush()
	if err == nil {
		r.durable = r.applied
	}
	return err
}

func (r *faultRun) merge() error { return r.e.Compact(r.t.Context(), engine.CompactOptions{}) }

func (r *faultRun) mergeGradually() error {
	return r.e.Compact(r.t.Context(), engine.CompactOptions{Gradual: true})
}

// ingest adds the next batch as a table file.
func (r *faultRun) ingest() error {
	path := filepath.Join(r.root, fmt.Sprint("staged", r.applied))
	if err := engine.WriteTable(r.e, path, sortedPuts(numbered(r.applied+1))); err != nil {
		return err
	}
	if err := r.e.Ingest([]string{path}); err != nil {
		return err
	}
	r.applied++
	r.durable = r.applied
	return nil
}

func sortedPuts(b *engine.Batch) *engine.Batch {
	puts := map[string][]byte{}
	b.Each(func(_ engine.Kind, k, v []byte) { puts[string(k)] = v })
	var sorted engine.Batch
	for _, k := range slices.Sorted(maps.Keys(puts)) {
		sorted.Put([]byte(k), puts[k])
	}
	return &sorted
}

func (r *faultRun) checkpoint() error {
	err := r.e.Checkpoint(filepath.Join(r.root, "checkpoint"))
	if err == nil {
		r.checkpointed = r.applied
	}
	return err
}

// do runs the steps until one fails.
func (r *faultRun) do(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// requireRestart checks that the database opens with all durable batches, and that it works again.
func (r *faultRun) requireRestart() {
	_ = r.close() // reports the injected error again
	require.NoError(r.t, r.open())
	r.applied = requirePrefix(r.t, r.e)
	require.GreaterOrEqual(r.t, r.applied, r.durable)
	require.NoError(r.t, r.do(r.apply, r.flush, r.merge))
	require.Equal(r.t, r.applied, requirePrefix(r.t, r.e))
}

// requireResumes checks that the open database accepts writes again.
func (r *faultRun) requireResumes() {
	writes := func() bool { return r.do(r.flush, r.apply, r.flush) == nil }
	require.Eventually(r.t, writes, time.Minute, 20*time.Millisecond)
}

// After each of these failures, the manifest on disk may or may not contain the change. The database must therefore
// keep the files of both states.
func TestRestartAfterAFailedManifestUpdate(t *testing.T) {
	syncManifest := faultfs.Fault{Pattern: "sync db/MANIFEST-*", Times: 1, Err: syscall.ENOSPC}
	twoTables := func(t *testing.T) *faultRun {
		t.Parallel()
		r := newFaultRun(t)
		require.NoError(t, r.open())
		r.e.(*store).compactor.setScenario(setting.ScenarioBulkLoad) // an automatic merge could meet the fault first
		require.NoError(t, r.do(r.apply, r.flush, r.merge, r.apply, r.flush))
		return r
	}
	t.Run("merge", func(t *testing.T) {
		r := twoTables(t)
		always := syncManifest
		always.Times = math.MaxInt
		fault := faultfs.Inject(t, r.root, always)
		require.ErrorIs(t, r.merge(), engine.ErrNoSpace)
		require.NoError(t, r.close())
		fault.Stop()
		r.requireRestart()
	})
	t.Run("ingestion", func(t *testing.T) {
		r := twoTables(t)
		// The first update only reserves file numbers.
		faultfs.Inject(t, r.root, faultfs.Fault{Pattern: syncManifest.Pattern, Skip: 1, Times: 1, Err: syscall.EIO})
		require.ErrorContains(t, r.ingest(), "MANIFEST")
		r.requireRestart()
	})
	// After a failure, the next update starts a new manifest.
	for name, second := range map[string]faultfs.Fault{
		"writing CURRENT":       {Pattern: "write db/*.dbtmp"},
		"renaming CURRENT":      {Pattern: "rename db/CURRENT"},
		"syncing the directory": {Pattern: "sync db", Skip: 1}, // the first sync is for the merge's output
	} {
		t.Run(name, func(t *testing.T) {
			r := twoTables(t)
			faultfs.Inject(t, r.root, syncManifest)
			require.ErrorIs(t, r.merge(), engine.ErrNoSpace)
			second.Times, second.Err = math.MaxInt, syscall.ENOSPC
			fault := faultfs.Inject(t, r.root, second)
			require.ErrorIs(t, r.merge(), engine.ErrNoSpace)
			require.NoError(t, r.close())
			fault.Stop()
			r.requireRestart()
		})
	}
	t.Run("the kept files are deleted later", func(t *testing.T) {
		r := twoTables(t)
		faultfs.Inject(t, r.root, syncManifest)
		require.ErrorIs(t, r.merge(), engine.ErrNoSpace)
		require.NoError(t, r.merge())
		require.Eventually(t, func() bool { return len(tablesIn(r.dir())) == int(r.e.Stats().TableFiles) },
			time.Minute, time.Millisecond)
	})
	t.Run("merges that fail meanwhile leave no files", func(t *testing.T) {
		r := twoTables(t)
		faultfs.Inject(t, r.root, syncManifest)
		syncTables := faultfs.Fault{Pattern: "sync db/*.sst", Skip: 1, Times: math.MaxInt, Err: syscall.ENOSPC}
		faultfs.Inject(t, r.root, syncTables)
		for range 3 {
			require.ErrorIs(t, r.merge(), engine.ErrNoSpace)
		}
		require.Eventually(t, func() bool { return len(tablesIn(r.dir())) == int(r.e.Stats().TableFiles)+1 },
			time.Minute, time.Millisecond)
	})
}

func TestResumeAfterAnExceededQuota(t *testing.T) {
	skip.IfShort(t)
	for _, pattern := range []string{"write db/*.sst", "sync db/MANIFEST-*"} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			r := newFaultRun(t)
			require.NoError(t, r.do(r.open, r.apply))
			faultfs.Inject(t, r.root, faultfs.Fault{Pattern: pattern, Times: 1, Err: syscall.EDQUOT})
			if err := r.flush(); err != nil { // the database may have resumed already
				require.ErrorIs(t, err, engine.ErrNoSpace)
			}
			r.requireResumes()
			require.True(t, r.e.Stats().MustReopen)
			r.requireRestart()
			require.False(t, r.e.Stats().MustReopen)
		})
	}
}

func TestOptionsChangeWithoutSpaceForTheirFile(t *testing.T) {
	r := newFaultRun(t)
	require.NoError(t, r.do(r.open, r.apply, r.flush))
	full := faultfs.Fault{Pattern: "write db/OPTIONS-*", Times: math.MaxInt, Err: syscall.ENOSPC}
	fault := faultfs.Inject(t, r.root, full)
	require.NoError(t, r.e.(engine.Tuner).Tune(setting.Tuning{Compression: setting.CompressionZSTD}))
	require.NoError(t, r.do(r.mergeGradually, r.checkpoint))
	require.NotEmpty(t, fault.FirstFailed())

	// The host releases its headroom only for this error. RocksDB 7.8 opens the database without the file.
	if err := r.do(r.close, r.open); err != nil {
		require.ErrorIs(t, err, engine.ErrNoSpace)
	}
	fault.Stop()
	r.requireRestart()
}

// A failed flush would stop the replica from applying entries, and thus from serving reads.
func TestWritesContinueWhileAFlushLacksSpace(t *testing.T) {
	dir, o := smallDisk(t, "4m"), newOpener(t, DefaultConfig())
	o.KeepFree(64 << 20)
	s, ballast := open(t, o, filepath.Join(dir, "db")), filepath.Join(dir, "ballast")
	require.ErrorIs(t, os.WriteFile(ballast, make([]byte, 4<<20), 0o600), syscall.ENOSPC)
	require.NoError(t, s.Flush(), "an empty memtable needs no space")
	require.NoError(t, s.Apply(numbered(1)))
	require.ErrorIs(t, s.Flush(), engine.ErrNoSpace)
	require.ErrorIs(t, s.Compact(t.Context(), engine.CompactOptions{Gradual: true}), engine.ErrNoSpace)
	require.NoError(t, errors.Join(s.Stats().BackgroundError, s.Apply(numbered(2))))
	require.EqualValues(t, 2, requirePrefix(t, s))

	require.NoError(t, os.Remove(ballast))
	require.NoError(t, s.Flush(), "a flush may use the reserved space")
}
