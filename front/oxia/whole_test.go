package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The server routes Python's keys to the shard whose range other clients find their hash in.
func TestServerRoutesAsClientsDo(t *testing.T) {
	hashes := map[string]uint32{"": 953390274, "foo": 125730186, "bar": 2687685474, "my-key": 4081679149, "/users/alice": 2235061008}
	for _, count := range []int32{1, 4, 64} {
		var p parts
		for i := range count {
			p = append(p, &reader{shard: shardOf(3, i)})
		}
		var end uint64
		for _, a := range assignments("n", namespace{table: 3, leaders: make([]string, count)}, false).Namespaces["n"].Assignments {
			r := a.GetInt32HashRange()
			require.EqualValues(t, end, r.MinHashInclusive)
			end = uint64(r.MaxHashInclusive) + 1
			for k, h := range hashes {
				require.Equal(t, r.MinHashInclusive <= h && h <= r.MaxHashInclusive, int64(p.of(k).shard) == a.Shard, "%q of %d", k, count)
			}
		}
		require.EqualValues(t, 1<<32, end)
	}
}

func TestWatermarkWaitsForTheSlowestShard(t *testing.T) {
	w := watermark{offset: 5 * wholeStep, sentMS: make([]uint64, 2)}
	w.advance(0, 9000)
	require.EqualValues(t, 5*wholeStep+1, w.next())
	w.advance(1, 70)
	require.EqualValues(t, 70*wholeStep, w.next())
	w.advance(1, 60)
	require.EqualValues(t, 70*wholeStep+1, w.next())
}
