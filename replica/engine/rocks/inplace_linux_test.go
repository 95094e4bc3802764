package rocks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

type consumerFunc func(key, value []byte) bool

func (f consumerFunc) Consume(key, value []byte) bool { return f(key, value) }

// The consumer itself does what others might do meanwhile, so a lock that is held around it would end in a deadlock.
func TestNobodyWaitsForAConsumer(t *testing.T) {
	const rows = 100
	for _, closes := range []bool{false, true} {
		c := DefaultConfig()
		c.DirectCheckEvery = 0
		s := openDirectWith(t, t.TempDir(), c)
		fill(t, s, rows, 0)
		s.direct.renew()
		it, err := s.NewIter(engine.IterOptions{Upper: engine.InternalPrefix, Direct: true})
		require.NoError(t, err)
		var p engine.Page
		seen := 0
		err = engine.NextInPlace(it, rows, 1<<20, &p, consumerFunc(func(k, _ []byte) bool {
			require.Equal(t, fillKey(seen), k)
			seen++
			if seen == 1 {
				change(t, s, func(b *engine.Batch) { b.DeleteRange(fillKey(0), fillKey(rows-1)) })
				require.NoError(t, s.Flush())
				require.NoError(t, s.Compact(t.Context(), engine.CompactOptions{}))
			}
			if seen == 2 && closes {
				require.ErrorAs(t, s.Close(), new(*engine.OpenItersError))
			}
			return true
		}))
		it.Close()
		require.Positive(t, seen)
		require.Equal(t, seen, p.Consumed.Rows)
		if closes {
			require.ErrorIs(t, err, engine.ErrClosed)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, fillKey(seen), p.Key(0), "RocksDB goes on behind the last consumed row")
	}
}
