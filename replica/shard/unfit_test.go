package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine/mem"
)

func (n *node) setUnfit(on bool) {
	n.host.SetUnfit(on)
	n.shard(0).Reconsider()
}

// A leader whose node cannot write hands over to one that can, and does not take over
// again, not even if it is asked to. Where nobody can write it stays.
func TestUnfitLeaderHandsOver(t *testing.T) {
	virtual(t, func(t *testing.T) {
		inMemory(t)
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "k", "v")
		first, p := c.leader(0)
		first.setUnfit(true)
		eventually(t, "another leader", func() bool { n, _ := c.leader(0); return n != first })
		second, q := c.leader(0)
		eventually(t, "the leader to hear of it", func() bool {
			_, fit := q.group.Silence(p.replicaID)
			return !fit
		})
		require.Error(t, q.TransferLeader(t.Context(), p.ReplicaID()))
		c.put(0, "k", "w") // as quickly as ever

		second.setUnfit(true)
		eventually(t, "the last one that can write to lead", func() bool { n, _ := c.leader(0); return n != first && n != second })
		third, r := c.leader(0)
		third.setUnfit(true)
		eventually(t, "the leader to know that nobody can do better", func() bool {
			for _, n := range []*node{first, second} {
				if _, fit := r.group.Silence(n.shard(0).replicaID); fit {
					return false
				}
			}
			return true
		})
		require.Zero(t, r.group.Successor())
		term := r.leadership.get().term
		for range 100 {
			r.Reconsider()
			c.put(0, "k", "x")
		}
		require.Equal(t, term, r.leadership.get().term)

		first.setUnfit(false)
		eventually(t, "the one that recovered to lead", func() bool { n, _ := c.leader(0); return n == first })
	})
}
