package redis

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestCursorsFitTheNumbersOfClients(t *testing.T) {
	for _, table := range []int32{1, 50_999, 999_999, math.MaxInt32} {
		s := &session{pinned: table}
		require.LessOrEqual(t, s.scanCursor(key.SlotCount-1), uint64(math.MaxInt32))

		c := &cursors{o: new(Options)}
		c.serial.Store(math.MaxUint64 - 10)
		for range 20 {
			require.Less(t, c.add(table, nil, nil), uint64(1)<<53)
		}
	}
}
