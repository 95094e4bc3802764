package rocks

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

func TestTune(t *testing.T) {
	o := newOpener(t, DefaultConfig())
	s := open(t, o, filepath.Join(t.TempDir(), "db"))
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioBulkLoad, MemtableBytes: 16 << 20, NoCacheFill: true}))
	for range 8 {
		fill(t, s, 100, 0)
		require.NoError(t, s.Flush())
	}
	require.EqualValues(t, 8, s.Stats().Level0Files, "twice the trigger, and nothing is compacted")
	_, found, err := s.Get([]byte("no such key"), nil)
	require.NoError(t, err)
	require.False(t, found)

	require.NoError(t, s.Tune(setting.Tuning{}))
	fill(t, s, 100, 0)
	require.NoError(t, s.Flush())
	require.Eventually(t, func() bool { return s.Stats().Level0Files < 4 }, 30*time.Second, 10*time.Millisecond, "compactions run again")
	require.Error(t, s.Tune(setting.Tuning{Scenario: 9}))
	require.NoError(t, s.Tune(setting.Tuning{Scenario: setting.ScenarioPreferWrite}))
	for _, b := range []setting.Bottom{setting.BottomOnce, setting.BottomForce, setting.BottomSkip} {
		require.NoError(t, s.Compact(context.Background(), engine.CompactOptions{Bottom: b}))
	}
	require.NoError(t, s.Close())
	require.ErrorIs(t, s.Tune(setting.Tuning{}), engine.ErrClosed)
}

func TestWhichReadsFillTheCache(t *testing.T) {
	const size = 512 << 10
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	incompressible(t, s, size)
	require.NoError(t, s.Close())

	o := newOpener(t, DefaultConfig())
	s = open(t, o, s.dir)
	before, _ := o.SharedBytes()
	for _, tc := range []struct{ bulk, off, fills bool }{{bulk: true}, {off: true}, {fills: true}} {
		require.NoError(t, s.Tune(setting.Tuning{NoCacheFill: tc.off}))
		keysIn(t, s, engine.IterOptions{Bulk: tc.bulk})
		after, _ := o.SharedBytes()
		require.Equal(t, tc.fills, after > before+size/2, "%+v", tc)
	}
}

// optionsOf returns the newest of the files in which RocksDB notes its settings.
func optionsOf(t *testing.T, s *store) string {
	names, err := fs.Glob(os.DirFS(s.dir), "OPTIONS-*")
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(s.dir, slices.Max(names)))
	require.NoError(t, err)
	return string(text)
}

func TestZeroTuningUndoesEveryOther(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	opened := optionsOf(t, s)
	for _, tuning := range []setting.Tuning{{Scenario: setting.ScenarioBulkLoad, MemtableBytes: 32 << 20}, {MemtableBytes: 16 << 20}, {Compression: setting.CompressionZSTD}} {
		require.NoError(t, s.Tune(tuning))
		require.NotEqual(t, opened, optionsOf(t, s), tuning)
		require.NoError(t, s.Tune(setting.Tuning{}))
		require.Equal(t, opened, optionsOf(t, s), tuning)
	}
}
