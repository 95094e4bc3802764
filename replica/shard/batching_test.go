package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWritesAreCollectedOnlyNearTheAdmittedRate(t *testing.T) {
	const admitted = 16 << 20
	for name, tc := range map[string]struct {
		writes, bytes, queued int // each millisecond
		admitted              uint64
		want                  time.Duration
	}{
		"no backlog":             {12, 12 << 10, 0, 0, 0},
		"a light writer":         {1, 1 << 9, 0, admitted, 0},
		"near the rate":          {12, 12 << 10, 0, admitted, longestBatching},
		"half as near":           {5, 5 << 10, 0, admitted, longestBatching / 4},
		"enough writes are left": {12, 12 << 10, 12, admitted, 0},
		"small writes":           {96, 12 << 10, 0, admitted, 4 * time.Millisecond},
		"a fast disk":            {120, 120 << 10, 0, 10 * admitted, 3 * time.Millisecond},
	} {
		var s stall
		s.rate.Store(tc.admitted)
		now := time.Unix(1000, 0)
		for range 10_000 {
			now = now.Add(time.Millisecond)
			s.proposed(tc.bytes, now)
			s.batching.proposed(tc.writes, tc.bytes, func() int { return tc.queued }, tc.admitted, now)
		}
		require.InDelta(t, tc.want, s.pause(func() time.Time { return now }), float64(time.Millisecond/4), name)
	}
}
