package raft

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/core"
)

func TestHeaviestTableIsRefusedFirst(t *testing.T) {
	var s saver
	s.queue.Add(1, queuedSave{}, heavyUnsavedBytes, time.Time{})
	s.queue.Add(2, queuedSave{}, 100, time.Time{})
	refused := func(bytes int64) [3]bool {
		s.bytes.Store(bytes)
		return [3]bool{s.refuses(1), s.refuses(2), s.refuses(3)}
	}
	require.Equal(t, [3]bool{}, refused(heavyUnsavedBytes))
	require.Equal(t, [3]bool{true}, refused(heavyUnsavedBytes+1))
	require.Equal(t, [3]bool{true, true, true}, refused(maxUnsavedBytes+1))
}

func TestLightTableOvertakesOnALink(t *testing.T) {
	withListener(t, func(t *testing.T, n *node, l net.Listener) {
		var b batch
		for i := range uint64(20) {
			n.links.add(&b, 1, &core.Envelope{Target: NodeTarget(2), Message: appendOf(i, writeBytes)})
		}
		n.links.add(&b, 2, &core.Envelope{Target: NodeTarget(2), Message: appendOf(100, 1)})
		n.finish(&b, true, nil)
		var order []uint64
		for c := acceptLink(t, l, n.Host); len(order) < 21; {
			for _, m := range c.frame() {
				order = append(order, m.Index)
			}
		}
		require.Equal(t, []uint64{0, 1, 100, 2, 3}, order[:5])
	})
}

func TestLightTableOvertakesInTheLog(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		heavy, light := c.found(Spec{ShardID: 1, Table: 1}, n)[0], c.found(Spec{ShardID: 2, Table: 2}, n)[0]
		n.disk.Watch(func(string, error) { time.Sleep(time.Millisecond) })
		for range 40 {
			heavy.propose(padded(minWriteBytes))
		}
		ahead := make(chan uint64, 1)
		require.NoError(t, light.Propose(number(1), func(any, error) { ahead <- heavy.total() }))
		require.LessOrEqual(t, <-ahead, uint64(3))
		c.awaitTotal(40, heavy)
	})
}

func TestWritesOfASharedLogFitTheDisk(t *testing.T) {
	for name, disk := range map[string]struct {
		sync, perMB time.Duration
		want        int
	}{
		"flash":    {sync: 2 * time.Millisecond, perMB: 2 * time.Millisecond, want: 2 << 20},
		"spinning": {sync: 20 * time.Millisecond, perMB: 10 * time.Millisecond, want: 4 << 20},
		"no syncs": {sync: 10 * time.Microsecond, perMB: time.Millisecond, want: minWriteBytes},
	} {
		var size writeSize
		size.note(100, disk.sync)
		for range 100 {
			size.note(size.bytes(), disk.sync+disk.perMB*time.Duration(size.bytes())>>20)
		}
		require.InEpsilon(t, disk.want, size.bytes(), 0.3, name)
	}
}
