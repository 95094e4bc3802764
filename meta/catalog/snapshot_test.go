package catalog

import (
	"bytes"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Raft and the handlers of SYNC encode the same state at once. The codec holds pointers into it, and
// the race detector reports a write through one of them.
func TestEncodingOnlyReads(t *testing.T) {
	s := filledState(t)
	var images [4][]byte
	var encoders sync.WaitGroup
	for i := range images {
		encoders.Go(func() { images[i] = s.Snapshot() })
	}
	encoders.Wait()
	require.Equal(t, filledState(t), s)
	require.Len(t, slices.CompactFunc(images[:], bytes.Equal), 1)
}

// Copies of the catalog come back from replica servers during a recovery.
func TestSnapshotDamagedAtEveryByte(t *testing.T) {
	image := inTheMiddleOfASplit(t).Snapshot()
	for i := range image {
		_, err := Restore(image[:i])
		require.ErrorIs(t, err, ErrMalformed, "cut at %d", i)
		for _, bit := range []byte{1, 0x40, 0x80} {
			damaged := slices.Clone(image)
			damaged[i] ^= bit
			s, err := Restore(damaged)
			if err != nil {
				require.ErrorIs(t, err, ErrMalformed)
				continue
			}
			for _, table := range s.Tables() { // there is no checksum, but what passes must be safe to route by
				for _, shard := range table.ByPartition() {
					require.NotPanics(t, func() { table.Route(); table.Unborn(shard) }, "byte %d", i)
				}
			}
		}
	}
}

func TestDraftLeavesItsCatalogAlone(t *testing.T) {
	s := after(t, inTheMiddleOfASplit(t), NewEra(), &ChangePlan{Name: "p", Now: "text"})
	image, d := s.Snapshot(), s.Draft()
	d.Tables[1].Name, d.Tables[1].Shards[0].Term, d.Nodes[1].RPCAddress, d.Seen = "renamed", 9, "z", 1000
	delete(d.Tables, 2)

	next := d.State()
	require.Equal(t, image, s.Snapshot())
	require.Equal(t, []int32{1, 2}, s.TablesOn(1))
	require.Equal(t, []int32{1}, next.TablesOn(1))
	require.Nil(t, next.TableNamed("t1"))
	require.Equal(t, []any{uint64(1000), "z"}, []any{next.Index, next.Nodes()[3].RPCAddress})
	require.Equal(t, []any{s.History(), s.Plans()}, []any{next.History(), next.Plans()})
}
