package duplicate

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/cluster"
)

func (s *side) bins() *client.Bins {
	b, err := s.table.Bins(s.t.Context())
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = b.Close() })
	return b
}

// TestBins: records of Aerospike's clients, deletes and truncates go both ways, between different shards.
func TestBins(t *testing.T) {
	t.Parallel()
	a, b := startModel(t, "bins", 1, 2), startModel(t, "bins", 1, 1)
	here, there := a.bins(), b.bins()
	write := func(to *client.Bins, set string, count int, how client.BinWrite) {
		ops := []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: []byte(set)}}
		if how.Remove {
			ops = nil
		}
		for i := range count {
			_, err := to.Operate(t.Context(), &client.BinRecord{Set: set, Digest: client.BinDigest(set, []byte{byte(i)})}, ops, how)
			require.NoError(t, err)
		}
	}
	scan := func(from *client.Bins) map[string]bool {
		all := map[string]bool{}
		require.NoError(t, from.Scan(t.Context(), "", 0, func(r *client.BinRecord) error {
			all[fmt.Sprint(*r)] = true
			return nil
		}))
		return all
	}
	bothHave := func(count int) {
		cluster.Eventually(t, patience, fmt.Sprint(count, " equal records"), func() error {
			if x, y := scan(here), scan(there); len(x) != count || !maps.Equal(x, y) {
				return fmt.Errorf("%w: %d and %d records", errDifferent, len(x), len(y))
			}
			return nil
		})
	}
	write(here, "people", 20, client.BinWrite{TTL: time.Hour})
	a.shell("dup add t --to " + b.MetaList())
	bothHave(20)
	write(here, "people", 5, client.BinWrite{Remove: true})
	bothHave(15)
	write(there, "pets", 10, client.BinWrite{})
	b.sendTo(1, a) // a copy with tombstones
	bothHave(25)
	require.NoError(t, here.Truncate(t.Context(), "pets", time.Time{}))
	write(here, "pets", 3, client.BinWrite{})
	bothHave(18)
}
