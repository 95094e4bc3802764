package reconcile

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

func TestDamagedReplicaIsGivenUpOnlyBesideASoundOne(t *testing.T) {
	cluster := &clusterState{broken: func(int32, int32, int64) bool { return true }}
	const failed, lost = arion.ReplicaState_FAILED, arion.ReplicaState_LOST
	for leadersError, want := range map[string]arion.ReplicaState{"": lost, "damaged": failed} {
		q := &shardView{table: &catalog.Table{}}
		q.Replicas = []track.Replica{
			{Replica: catalog.Replica{Voting: true}, State: arion.ReplicaState_SERVING, Error: leadersError},
			{Replica: catalog.Replica{Voting: true}, State: failed, Error: "damaged"},
		}
		cluster.judge(q, &q.Replicas[1])
		require.Equal(t, want, q.Replicas[1].State)
	}
}

func TestTwoDamagedFollowersAreReplacedByWayOfASpareNode(t *testing.T) {
	f := restingFleet(t, 4, 1)
	f.rewrite(func(r *arion.ReplicaReport) {
		if r.ReplicaID == 2 || r.ReplicaID == 3 {
			r.State, r.Error = arion.ReplicaState_FAILED, "damaged"
		}
	})
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 4, 5}, f.replicaIDs())
}

// damage has some replicas report damage. then may be nil.
func (f *fleet) damage(ids []int64, then func(*arion.ReplicaReport)) {
	f.rewrite(func(r *arion.ReplicaReport) {
		if slices.Contains(ids, r.ReplicaID) {
			r.State, r.Error = arion.ReplicaState_FAILED, "damaged"
		}
		if then != nil {
			then(r)
		}
	})
}

// setFree gives a node a disk of 100 GB.
func (f *fleet) setFree(node, gigabytes int64) {
	disk := f.servers[node-1].sync.Disk
	disk.CapacityBytes, disk.AvailableBytes = 100<<30, gigabytes<<30
}

func (f *fleet) voters() (ids []int64) {
	for _, m := range f.w.groups[shardID{1, 0}].members {
		if m.Voting {
			ids = append(ids, m.ReplicaID)
		}
	}
	return ids
}

func (f *fleet) trouble() string {
	all := Troubles(f.w.s, f.tracker, f.loop.o.Knobs.With(f.w.s), f.w.now)
	require.NotEmpty(f.w.t, all)
	return all[0].Text
}

func TestTwoDamagedFollowersAreReplacedInPlace(t *testing.T) {
	thirdIsClosed := func(r *arion.ReplicaReport) {
		if r.ReplicaID == 3 {
			r.Term, r.LeaderReplicaID = 0, 0
		}
	}
	for name, c := range map[string]struct {
		prepare func(*fleet)
		stays   int64
	}{
		"both vote":          {func(*fleet) {}, 3},
		"one has stopped":    {func(f *fleet) { f.damage([]int64{2, 3}, thirdIsClosed) }, 2},
		"one lacks the room": {func(f *fleet) { f.setFree(2, 10) }, 2},
	} {
		f := restingFleet(t, 3, 1)
		f.damage([]int64{2, 3}, nil)
		c.prepare(f)
		var history [][]int64
		f.settle(func() { history = append(history, f.voters()) })
		want := [][]int64{{1, 2, 3}, {1, c.stays}, {1, c.stays, 4}, {1, 4}, {1, 4, 5}}
		require.Equal(t, want, slices.CompactFunc(history, slices.Equal), name)
	}
}

func TestRepairInPlaceOutlastsTheMetaLeaderAtEveryStep(t *testing.T) {
	for seconds := 60; seconds < 110; seconds++ {
		f := restingFleet(t, 3, 1)
		f.damage([]int64{2, 3}, nil)
		f.run(seconds)
		f.reelect(1)
		f.settle(func() { require.GreaterOrEqual(t, len(f.voters()), 2) })
		require.Equal(t, []int64{1, 4, 5}, f.voters())
	}
}

func TestRepairInPlaceWaitsAndSaysForWhat(t *testing.T) {
	also := func(edit func(*arion.ReplicaReport)) func(*fleet) {
		return func(f *fleet) { f.damage([]int64{2, 3}, edit) }
	}
	lagging := []*arion.FollowerLag{{ReplicaID: 2}, {ReplicaID: 3}}
	for _, c := range []struct {
		says    string
		prepare func(*fleet)
	}{
		{"the leader has verified", func(f *fleet) { f.checksum = `[{"error": "Input/output error"}]` }},
		{"add a replica server", func(f *fleet) { f.checksum = unfinishedRead }},
		{"an undamaged replica", also(func(r *arion.ReplicaReport) { r.Error = "damaged" })},
		{"too few other replicas", also(func(r *arion.ReplicaReport) { r.Lagging = lagging })},
		{"no other node", func(f *fleet) { f.setAlive(3, false) }},
		{"a second copy", func(f *fleet) { f.setFree(2, 10); f.setFree(3, 10) }},
	} {
		f := restingFleet(t, 3, 1)
		f.damage([]int64{2, 3}, nil)
		c.prepare(f)
		f.run(300)
		require.Equal(t, []int64{1, 2, 3}, f.voters(), c.says)
		require.Contains(t, f.trouble(), c.says)
	}
}

const unfinishedRead = `[{"error": "context deadline exceeded", "timed_out": true}]`

func TestUnfinishedReadIsRepeatedSeldomAndSufficesWithASpareNode(t *testing.T) {
	f, reads := restingFleet(t, 3, 1), 0
	f.commanded = func(int64, *admin.Command) string {
		reads++
		return unfinishedRead
	}
	f.damage([]int64{2, 3}, nil)
	f.run(int(proofAgain.Seconds()) + 300)
	require.Equal(t, []int64{1, 2, 3}, f.voters())
	require.Equal(t, 2, reads)
	f.join()
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 4, 5}, f.voters())
}

// withOneDamagedFollower returns a fleet whose shard lacks its replica on node 2, which is full.
func withOneDamagedFollower(t *testing.T) *fleet {
	f := restingFleet(t, 3, 1)
	f.setFree(2, 5)
	f.w.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
	f.run(10)
	f.damage([]int64{3}, nil)
	return f
}

func TestLastDamagedFollowerIsReplacedIfNoOtherNodeCanHelp(t *testing.T) {
	relieve := &catalog.SetNodeState{NodeID: 2, State: catalog.NodeRelieved}
	for name, c := range map[string]struct {
		prepare  func(*fleet)
		follower int64
	}{
		"the third node is full":     {func(*fleet) {}, 4},
		"it stays down":              {func(f *fleet) { f.setAlive(2, false) }, 4},
		"it is about to restart":     {func(f *fleet) { f.setFree(2, 50); f.w.must(relieve) }, 3},
		"the follower lacks room":    {func(f *fleet) { f.setFree(3, 10) }, 3},
		"the leader is not verified": {func(f *fleet) { f.checksum = unfinishedRead }, 3},
	} {
		f := withOneDamagedFollower(t)
		c.prepare(f)
		f.run(300)
		require.Equal(t, []int64{1, c.follower}, f.voters(), name)
	}
}

func TestLastDamagedFollowerStaysWhileTheThirdNodeRestarts(t *testing.T) {
	f := withOneDamagedFollower(t)
	f.run(50)
	f.setAlive(2, false)
	f.run(50)
	require.Equal(t, []int64{1, 3}, f.voters())
	require.Contains(t, f.trouble(), "no other node")
	f.setFree(2, 50)
	f.setAlive(2, true)
	f.settle(func() { require.GreaterOrEqual(t, len(f.voters()), 2) })
	require.Equal(t, []int64{1, 4, 5}, f.voters())
}

func TestSoundReplicaIsNotRemovedByTheVoteOfADamagedOne(t *testing.T) {
	f := restingFleet(t, 3, 1)
	f.w.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
	f.damage([]int64{3}, func(r *arion.ReplicaReport) {
		if r.ReplicaID == 2 {
			r.State = arion.ReplicaState_OPENING
		}
	})
	f.run(10)
	require.Equal(t, []int64{1, 2, 3}, f.voters())
}

func TestRepairInPlaceOfOtherReplicaCounts(t *testing.T) {
	for _, c := range []struct{ replicas, sound int }{{2, 1}, {4, 1}, {4, 2}, {5, 1}, {5, 2}, {5, 3}} {
		f, ids := newFleet(t, c.replicas), []int64{1, 2, 3, 4, 5}[:c.replicas]
		f.create("t", [][]int64{ids})
		f.settle(func() {})
		f.damage(ids[c.sound:], nil)
		f.run(1)
		f.settle(func() {
			require.Subset(t, f.voters(), ids[:c.sound], c)
			require.GreaterOrEqual(t, len(f.voters()), min(2, c.replicas-1), c)
		})
		require.Len(t, f.voters(), c.replicas, c)
		require.Greater(t, slices.Min(f.voters()[c.sound:]), int64(c.replicas), c)
	}
}

func TestSoundReplicaStaysWhenADamagedOneTakesTheLeadInMidRepair(t *testing.T) {
	f := restingFleet(t, 3, 1)
	f.w.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
	f.w.transfer(Move{TableID: 1, To: catalog.Replica{ID: 3, NodeID: 3}})
	f.damage([]int64{2, 3}, func(r *arion.ReplicaReport) {
		if r.ReplicaID == 3 {
			r.State = arion.ReplicaState_SERVING
		}
	})
	f.checksum = `[{"error": "Input/output error"}]`
	f.run(300)
	require.Subset(t, f.voters(), []int64{1, 3})
}

func TestFailedReplicaStaysUntilTheLeaderHasReadAllItsData(t *testing.T) {
	for answer, want := range map[string][]int64{
		`[{"checksum": "00"}]`: {1, 2, 4},
		`[{"error": "context deadline exceeded", "timed_out": true}]`: {1, 2, 4},
		`[{"error": "Input/output error"}]`:                           {1, 2, 3},
		"error: no open replica":                                      {1, 2, 3},
	} {
		f := restingFleet(t, 3, 1)
		f.checksum = answer
		f.rewrite(func(r *arion.ReplicaReport) {
			if r.ReplicaID == 3 {
				r.State, r.Error = arion.ReplicaState_FAILED, "damaged"
			}
		})
		f.run(900) // seconds
		require.Equal(t, want, f.replicaIDs(), answer)
	}
}

// oneShard is a View of a shard and of a disk.
type oneShard struct {
	View
	shard track.View
	disk  arion.DiskStat
}

func (v oneShard) Shard(*catalog.Table, int32) track.View { return v.shard }
func (v oneShard) Disk(int64) arion.DiskStat              { return v.disk }

func TestRemovedReplicaIsNeededUntilItIsReplaced(t *testing.T) {
	s := restingFleet(t, 3, 1).State()
	for name, c := range map[string]struct {
		replaced, tight, leaderless, open, needed bool
		leadersError                              string
	}{
		"the replacement is behind":        {needed: true},
		"the replacement votes":            {replaced: true},
		"it is a copy of a damaged leader": {replaced: true, leadersError: "damaged", needed: true},
		"the replacement needs the room":   {tight: true},
		"no room, and a damaged leader":    {tight: true, leadersError: "damaged", needed: true},
		"no room, and no leader":           {tight: true, leaderless: true, needed: true},
		"the node has yet to close it":     {open: true},
	} {
		leader := catalog.Replica{ID: 1, Voting: true}
		v := oneShard{disk: arion.DiskStat{CapacityBytes: 100, AvailableBytes: 50}}
		v.shard = track.View{Leader: leader, LeaderUp: !c.leaderless, SizeBytes: 30, Replicas: []track.Replica{
			{Replica: leader, Error: c.leadersError},
			{Replica: catalog.Replica{ID: 2, Voting: true}},
			{Replica: catalog.Replica{ID: 4, Voting: c.replaced}},
		}}
		r := &arion.ReplicaReport{TableID: 1, Group: s.Shard(1, 0).Group, ReplicaID: 3, State: arion.ReplicaState_KEPT}
		if c.tight {
			v.disk.AvailableBytes = 35
		}
		if c.open {
			r.State = arion.ReplicaState_FAILED
		}
		require.Equal(t, c.needed, StillNeeded(s, v, 3, r), name)
	}
}
