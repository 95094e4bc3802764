package rocks

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

func TestPinnedTablesSlowWritersUntilTheyAreReleased(t *testing.T) {
	skip.IfShort(t)
	const records = 9000
	for name, pin := range map[string]func(*testing.T, *store) (release func()){
		"two checkpoints": func(t *testing.T, s *store) func() {
			dir := t.TempDir()
			require.NoError(t, s.Checkpoint(filepath.Join(dir, "a")))
			require.NoError(t, s.Checkpoint(filepath.Join(dir, "b")))
			return func() { require.NoError(t, os.RemoveAll(dir)) }
		},
		"an iterator": func(t *testing.T, s *store) func() {
			it, err := s.NewIter(engine.IterOptions{})
			require.NoError(t, err)
			return func() { it.Close() }
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openScaled(t)
			held := func() uint64 { return s.heldBytes(s.liveTables()) }
			load(t, s, records, 0)
			require.Eventually(t, func() bool { return held() == 0 }, time.Minute, time.Millisecond)
			release := pin(t, s)
			require.Zero(t, held(), "live tables take no further space")

			load(t, s, records, 0)
			require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
			settle(t, s)
			require.InEpsilon(t, records*scaledValue, held(), 0.3)
			require.Positive(t, s.Stats().WriteBytesPerSec)
			require.Negative(t, s.fill(), "apply does not wait, and merges do not hurry")

			release()
			require.Eventually(t, func() bool { return held() == 0 && s.Stats().WriteBytesPerSec == 0 }, time.Minute, time.Millisecond)
			require.Empty(t, s.checkpoints.present())
		})
	}
}
