package reconcile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// A lost catalog may have used the same table id, shard and replica id for another raft group.
func TestAnswerAboutAnotherGroupNamesNoLeader(t *testing.T) {
	for offset, leader := range map[int64]int64{0: 2, catalog.MaxShards: 1} {
		f := restingFleet(t, 3, 1)
		s := f.w.s
		r := &arion.ReplicaReport{TableID: 1, Group: s.Shard(1, 0).Group + offset, ReplicaID: 2, LeaderReplicaID: 2, Term: 99}
		f.servers[1].reports[shardID{1, 0}] = r
		f.tracker.Heard(2, []*arion.ReplicaReport{r})
		f.loop.learn(t.Context(), s, f.loop.o.Now().Add(time.Second))
		f.loop.confirm(t.Context(), []catalog.LeaderEvent{{TableID: 1, ReplicaID: 2, Term: 99}}, s, f.loop.o.Now())
		f.loop.wait()
		require.Equal(t, leader, f.tracker.Shard(s.Table(1), 0).Leader.ID)
		require.Equal(t, leader, f.w.s.Shard(1, 0).Leader)
	}
}
