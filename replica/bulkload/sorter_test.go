package bulkload

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func newSorter(t *testing.T, limit int) *sorter {
	f, err := os.Create(filepath.Join(t.TempDir(), "runs"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return &sorter{scratch: f, limit: limit}
}

func TestSorterAgreesWithAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, limit := range []int{500, 3 * runBuffer, sortBytes} {
		s := newSorter(t, limit)
		for _, files := range []int{4, 0, 1, 2} { // each round is a partition
			want := map[string]string{}
			for file := range files {
				require.NoError(t, s.spill())
				for i := 0; i < 300; i += 1 + rng.IntN(3) {
					k := key.AppendStored(nil, []byte{byte(i / 10)}, []byte{byte(i % 10)})
					v := strings.Repeat("v", rng.IntN(5)+rng.IntN(50)/49*2*runBuffer)
					want[string(k)] = fmt.Sprint(v, file)
					require.NoError(t, s.add(k, []byte(v), uint32(file)))
				}
			}
			var order []string
			require.NoError(t, s.drain(func(k, v []byte, file uint32) error {
				require.Equal(t, want[string(k)], fmt.Sprint(string(v), file))
				order = append(order, string(k))
				return nil
			}))
			require.Equal(t, slices.Sorted(maps.Keys(want)), order)
		}
	}
}

func TestSorterLosesNothingInSilence(t *testing.T) {
	s := newSorter(t, sortBytes)
	for _, k := range []string{"00a", "00b", "00c"} {
		require.NoError(t, s.add([]byte(k), make([]byte, runBuffer), 0))
	}
	require.NoError(t, s.spill())
	require.NoError(t, s.scratch.(*os.File).Close())
	require.ErrorIs(t, s.drain(func(_, _ []byte, _ uint32) error { return nil }), os.ErrClosed)
	require.NoError(t, s.add([]byte("00a"), nil, 0))
	require.ErrorIs(t, s.spill(), os.ErrClosed)
}

// The visitor writes the output, and fails when the disk is low or the load is cancelled. That ends
// the drain at once, whether the records are in memory or are being merged.
func TestDrainEndsWithTheFirstErrorOfItsVisitor(t *testing.T) {
	for _, limit := range []int{1, sortBytes} {
		s := newSorter(t, limit)
		require.NoError(t, s.add([]byte("00a"), nil, 0))
		require.NoError(t, s.add([]byte("00b"), nil, 0))

		visits := 0
		err := s.drain(func(_, _ []byte, _ uint32) error {
			visits++
			return errAway
		})
		require.ErrorIs(t, err, errAway)
		require.Equal(t, 1, visits)
	}
}

// Memory is bounded by the limit, and scratch space by the largest partition.
func TestSorterReusesItsRoom(t *testing.T) {
	const limit, records, size = 100, 50, itemHeader + 3
	s := newSorter(t, limit)
	for range 3 {
		for i := range byte(records) {
			require.NoError(t, s.add([]byte{0, 0, i}, nil, 0))
			require.Less(t, len(s.items), limit)
		}
		require.NoError(t, s.drain(func(_, _ []byte, _ uint32) error { return nil }))
	}

	info, err := s.scratch.(*os.File).Stat()
	require.NoError(t, err)
	require.EqualValues(t, records*size, info.Size())
}
