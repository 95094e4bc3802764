package rocks

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func TestErasingCompactionRemovesADeletedKeyFromTheManifest(t *testing.T) {
	const first = "a key that sorts first"
	for _, gradual := range []bool{false, true} {
		dir := t.TempDir()
		s := open(t, newOpener(t, DefaultConfig()), dir)
		manifestHasKey := func() (found bool) {
			names, err := filepath.Glob(filepath.Join(dir, manifestPrefix+"*"))
			require.NoError(t, err)
			for _, name := range names {
				content, err := os.ReadFile(name)
				require.NoError(t, err)
				found = found || bytes.Contains(content, []byte(first))
			}
			return found
		}
		erase := engine.CompactOptions{Erase: true, Gradual: gradual}
		require.NoError(t, s.Apply(putsOf(first, "other")))
		require.NoError(t, s.Compact(t.Context(), erase))
		require.True(t, manifestHasKey())

		var b engine.Batch
		b.Delete([]byte(first))
		require.NoError(t, s.Apply(&b))
		require.NoError(t, s.Compact(t.Context(), erase))
		require.False(t, manifestHasKey(), "gradual: %v", gradual)
		require.Equal(t, []string{"other"}, keysIn(t, s, engine.IterOptions{}))
	}
}
