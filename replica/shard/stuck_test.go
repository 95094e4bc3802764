package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/engine/mem"
)

// proposeRaw puts an entry into the log that no proposer would.
func proposeRaw(p *Shard, cmd []byte) {
	_ = p.group.Propose(cmd, func(any, error) {})
}

// A committed entry that nobody can read stops the shard everywhere, in front of
// it, and no other one. By order the replicas pass it over, and what follows counts.
func TestStuckEntry(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.tune = func(o *Options) { o.check = func([]byte) error { return nil } } // or it would not get that far
		c.openAll(0)
		c.openAll(1)
		c.put(0, "before", "1")
		_, p := c.leader(0)
		proposeRaw(p, []byte("nonsense"))
		var index uint64
		for _, n := range c.nodes {
			p := n.shard(0)
			eventually(t, "replica to stop", func() bool { return p.Failure() != nil })
			var stuck *StuckError
			require.ErrorAs(t, p.Failure(), &stuck)
			require.ErrorContains(t, stuck, "6e6f6e73656e7365", "what is in it")
			require.EqualValues(t, stuck.Index-1, p.AppliedIndex())
			r := p.Report()
			require.Equal(t, arion.ReplicaState_FAILED, r.State)
			require.EqualValues(t, stuck.Index, r.StuckIndex)
			index = stuck.Index
		}
		c.put(1, "elsewhere", "1")

		c.tune = func(o *Options) { o.Assignment.SkipEntries = []int64{int64(index)} }
		for _, n := range c.nodes {
			require.NoError(t, n.shard(0).Close())
		}
		c.openAll(0)
		c.put(0, "after", "2")
		_, p = c.leader(0)
		for _, k := range []string{"before", "after"} {
			_, err := get(p, k)
			require.NoError(t, err, k)
		}
	})
}

// An entry that only the leader can read costs the leader its place, and is gone.
func TestUnreadableEntryIsNotFollowed(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "before", "1")
		_, p := c.leader(0)
		proposeRaw(p, []byte("nonsense"))
		c.put(0, "after", "2")
		for _, n := range c.nodes {
			require.NoError(t, n.shard(0).Failure())
		}
	})
}
