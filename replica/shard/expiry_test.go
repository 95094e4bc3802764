package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine/mem"
)

func TestIdleShardMovesItsClockOnlyWhenRecordsHaveExpired(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		_, p := c.leader(0)
		for _, tc := range []struct {
			expiresIn uint32
			idle      time.Duration
			entries   uint64
		}{{0, time.Hour, 0}, {7200, time.Hour, 0}, {1, time.Second, 0}, {600, time.Hour, 1}} {
			c.put(0, "a", "1")
			before := p.AppliedIndex()
			p.machine.clockMS.Add(-uint64(tc.idle.Milliseconds()))
			p.figures.mu.Lock()
			p.figures.stats.ExpiresIn = tc.expiresIn
			p.figures.mu.Unlock()
			p.PushClockForExpiry()
			c.put(0, "a", "2") // follows what was proposed
			require.Equal(t, before+1+tc.entries, p.AppliedIndex(), "%+v", tc)
		}
	})
}
