//go:build unix

package embedded

import (
	"errors"
	"math"
	"os"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// Equal hashes prove nothing: the key is compared, with its length.
func TestProbingPassesCollisionsAndWrapsAround(t *testing.T) {
	const hash = math.MaxUint64 // the last slot
	g := &generation{log: make([]byte, logHeader), slots: make([]uint64, 4)}
	places := map[string]uint64{"\x00\x01h": 0, "\x00\x01habc": 0}
	for _, k := range []string{"\x00\x01hab", "\x00\x01ha", "\x00\x01hb"} {
		place, slot := g.find([]byte(k), hash)
		require.Zero(t, place)
		places[k] = uint64(len(g.log))
		g.log = appendRecord(g.log, &record{key: []byte(k), value: []byte("c")})
		*slot = places[k]/alignment | tagOf(hash)
	}
	for k, want := range places {
		place, _ := g.find([]byte(k), hash)
		require.Equal(t, want, place, "%q", k)
	}
	place, _ := g.findDocument([]byte("\x00\x01h"), hash)
	require.Zero(t, place, "the slot of a record is not that of its hash key")
}

func TestReaderKeepsItsGenerationIfTheNextCannotBeOpened(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	put(t, w, "h", "a", "1", 0)
	require.NoError(t, errors.Join(w.mark("first", 1000), w.grow(0)))
	put(t, w, "h", "a", "2", 0)
	index := indexPath(w.dir, w.gen.number)
	require.NoError(t, os.Rename(index, index+".away"))
	runtime.GC() // its own files are gone, and only the mapping holds them
	require.Equal(t, "a=1", contents(r))
	require.NoError(t, os.Rename(index+".away", index))
	require.Equal(t, "a=2", contents(r))
	require.NoError(t, w.close())
}
