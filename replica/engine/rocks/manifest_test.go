package rocks

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func TestManifestMayBeCutButNotDamaged(t *testing.T) {
	sound, path := manifest(t, newLayered(t).dir), filepath.Join(t.TempDir(), "MANIFEST-000001")
	check := func(content []byte) error {
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return checkManifest(path)
	}
	require.NoError(t, check(sound))
	require.NoError(t, check(slices.Concat(sound, make([]byte, 100))), "the size reached the disk, and the content did not")
	for at := range sound {
		require.NoError(t, check(sound[:at]), "cut at %d", at)
		damaged := bytes.Clone(sound)
		damaged[at] ^= 0x40
		require.ErrorIs(t, check(damaged), engine.ErrCorruption, "byte %d", at)
	}
	blank, second := bytes.Clone(sound), recordBytes(sound)
	clear(blank[second : second+logHeaderBytes])
	require.ErrorIs(t, check(blank), engine.ErrCorruption)
}

// Records are cut at the end of a block, and a block may end with padding.
func TestManifestOfSeveralBlocksIsSound(t *testing.T) {
	s := open(t, newOpener(t, DefaultConfig()), t.TempDir())
	for i := range 12 {
		require.NoError(t, s.Apply(putsOf(string(bytes.Repeat([]byte{byte('a' + i)}, logBlockBytes+i)))))
		require.NoError(t, s.Flush())
	}
	require.NoError(t, s.Close())
	log := manifest(t, s.dir)
	require.Greater(t, len(log), 2*logBlockBytes)
	require.GreaterOrEqual(t, firstBadRecord(log), len(log))
}

func FuzzManifest(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x01\x00\x01x"))
	f.Fuzz(func(t *testing.T, log []byte) {
		if at := firstBadRecord(log); at < len(log) {
			require.False(t, validRecord(log[at:]))
			unfinished(log[at:])
		}
	})
}
