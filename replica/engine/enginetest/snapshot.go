package enginetest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// testSnapshot checks that all reads from a snapshot see the state at its creation, and that reads from the
// engine itself still see the latest state.
func testSnapshot(t *testing.T, o engine.Opener) {
	shows := func(r engine.Reader, a, b, c string, walk ...string) {
		t.Helper()
		for range repeats {
			var p engine.Page
			require.NoError(t, r.MultiGet(keys("a", "b", "c"), &p))
			require.Equal(t, []string{"=" + a, "=" + b, "=" + c}, rows(&p))
			value, _, err := r.Get([]byte("a"), nil)
			require.NoError(t, err)
			require.Equal(t, a, string(value))
			require.Equal(t, walk, all(t, r, engine.IterOptions{Upper: []byte("z")}))
		}
	}
	for _, direct := range []bool{false, true} {
		e := open(t, o, t.TempDir())
		put(t, e, "a", "1", "b", "1")
		s, err := e.NewSnapshot(engine.SnapshotOptions{Direct: direct})
		require.NoError(t, err)
		require.True(t, s.Verbatim())
		shows(s, "1", "1", "", "a=1", "b=1")

		var b engine.Batch
		b.DeleteRange([]byte("b"), []byte("c"))
		require.NoError(t, e.Apply(&b))
		put(t, e, "a", "2", "c", "2")
		for range 2 {
			shows(s, "1", "1", "", "a=1", "b=1")
			shows(e, "2", "", "2", "a=2", "c=2")
			require.NoError(t, e.Compact(t.Context(), engine.CompactOptions{}))
		}
		s.Close()
		s.Close()
		_, _, err = s.Get([]byte("a"), nil)
		require.ErrorIs(t, err, engine.ErrClosed)
	}
}

func testCloseNamesSnapshots(t *testing.T, o engine.Opener) {
	e := open(t, o, t.TempDir())
	s, err := e.NewSnapshot(engine.SnapshotOptions{Direct: true})
	require.NoError(t, err)
	defer s.Close()
	require.ErrorContains(t, e.Close(), `"snapshot"`)
	_, err = s.NewIter(engine.IterOptions{})
	require.ErrorIs(t, err, engine.ErrClosed)
}
