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

// headless is a fleet whose meta servers have no leader.
type headless struct{ *fleet }

func (headless) Leader() (uint64, uint64) { return 0, 1 }

// While the metas have no leader, each routes clients by what it knows itself, and so has to follow
// the elections of shards. Otherwise it leaves the nodes alone.
func TestFollowerAsksNodesOnlyWhileNobodyLeads(t *testing.T) {
	f := restingFleet(t, 3, 1)
	f.follows = true
	f.setAlive(1, false) // replica 3 takes over, and no node syncs with a follower
	f.tracker.Heard(3, f.servers[2].all())
	leaderAfterARound := func() int64 {
		f.loop.round(t.Context())
		f.loop.wait()
		return f.tracker.Shard(f.w.s.Table(1), 0).Leader.ID
	}
	require.EqualValues(t, 1, leaderAfterARound())

	f.loop.o.Group = headless{f}
	require.EqualValues(t, 3, leaderAfterARound())
	require.Zero(t, f.commands)
}

func TestAnotherNodeAtTheAddressConfirmsNothing(t *testing.T) {
	f := restingFleet(t, 3, 1)
	n := f.w.s.Node(1)
	require.NotEmpty(t, f.loop.reports(t.Context(), n))
	f.addresses[n.RPCAddress] = f.servers[1]
	require.Empty(t, f.loop.reports(t.Context(), n))
}

// A re-formed group reports terms from 1. Taken as they are, its leader would never be recorded.
func TestConfirmedTermCountsOnFromTheFormerGroup(t *testing.T) {
	s := state(t, create(), &catalog.ReformShard{TableID: 1, ReplicaID: 1, Term: 40, Number: catalog.DrawNumber()})
	claims := []catalog.LeaderEvent{{TableID: 1, ReplicaID: 2, Term: 42}}
	require.Equal(t, claims, agreed(claims, []*arion.ReplicaReport{{TableID: 1, ReplicaID: 2, LeaderReplicaID: 2, Term: 2}}, s))
}
