package commands_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestRecoverTouchesOnlyWhatIsNamed(t *testing.T) {
	for name, want := range map[string][]int32{"all": {1, 2, 3, 4}, "a": {2}, "a.0": {3}, "a.0.0": {3}, "1": {1}, "2": {4}, "1.0": {1}} {
		l := newLeader(t, 3)
		var reports []*arion.ReplicaReport
		for _, table := range []string{"a", "a", "a.0", "2"} { // a name goes before an id, and before a shard's number
			made := l.Create(table, 1, 2, 3)
			reports = append(reports, &arion.ReplicaReport{TableID: made.ID, Group: made.Shards[0].Group, ReplicaID: 3})
			l.Must(&catalog.DropTable{Name: "a", SuccessIfNotExist: true})
		}
		l.Silence(1, 2)
		l.Answer, l.Proposed = metatest.StatusOf(metatest.Address(3), 3, 1, reports...), nil
		l.Refuses("shard.recover b yes", "neither a table nor a shard")
		l.Refuses("shard.recover "+name+" no", "wrong arguments")
		l.Says("shard.recover " + name + " yes")
		var got []int32
		for _, c := range l.Proposed {
			got = append(got, c.(*catalog.ReformShard).TableID)
		}
		require.Equal(t, want, got, name)
	}
}

func TestDryRunTellsTheAgeOfEachCopy(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	for i, r := range []arion.ReplicaReport{{AppliedIndex: 1}, {AppliedIndex: 50, Term: 2, WrittenUnixMs: l.Time.Add(-9 * time.Hour).UnixMilli()}, {AppliedIndex: 60, Term: 1}} {
		l.Must(&catalog.RegisterNode{Node: *l.Catalog.Node(int64(i + 1)), Outdated: true})
		r.State = arion.ReplicaState_LOST
		l.ReportOf(int64(i+1), r)
	}
	require.Regexp(t,
		`rebuilt from replica 2 .*replica 1 .*its log is lost.*replica 2 .*9h0m0s ago.*replica 3 .*never written`,
		l.Says("shard.recover a"))
}

func TestRecoverGoesOnAfterAShardThatCannotBeSaved(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("gone", 1)
	l.Create("unconfirmed", 1, 2, 3)
	l.Create("saved", 1, 2, 3)
	l.Silence(1, 2)
	l.Answer = metatest.StatusOf(metatest.Address(3), 3, 1, &arion.ReplicaReport{TableID: 2, Group: 7, ReplicaID: 3},
		&arion.ReplicaReport{TableID: 3, Group: l.Catalog.Shard(3, 0).Group, ReplicaID: 3})
	_, err := l.Run("shard.recover", "all", "yes")
	require.Error(t, err, "a script must learn that shards are still without a leader")
	require.Regexp(t, `^1.0 +refused: .*\n2.0 +failed: .*\n3.0 +is being rebuilt`, err.Error())
	l.Refuses("shard.recover all yes", "wait for it") // sent again, it leaves the new group alone
}

// Forming the group anew from the replica that has not reached the entry would lose writes.
func TestStoppedShardSkipsTheEntryAndKeepsItsReplicas(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	for id := int64(1); id <= 2; id++ {
		l.ReportOf(id, arion.ReplicaReport{State: arion.ReplicaState_FAILED, StuckIndex: 40})
	}
	l.Says("shard.recover a")
	require.Empty(t, l.Proposed)
	l.Says("shard.recover a yes")
	require.Equal(t, []catalog.Command{&catalog.SkipEntry{TableID: 1, Index: 40}}, l.Proposed)
}

// The survivor may be replaced, or the shard recovered by somebody else, while its node is asked.
// A second recovery would give up what was written since the first.
func TestTwoRecoveriesAtOnceFormOneGroup(t *testing.T) {
	l := newLeader(t, 3)
	group := l.Create("a", 1, 2, 3).Shards[0].Group
	l.Silence(1, 2)
	l.Answer = metatest.StatusOf(metatest.Address(3), 3, 1, &arion.ReplicaReport{TableID: 1, Group: group, ReplicaID: 3})
	l.BeforeNextProposal(func() { l.Says("shard.recover a yes") })

	_, err := l.Run("shard.recover", "a", "yes")
	require.ErrorContains(t, err, "has no replica 3")
	require.Equal(t, group, l.Catalog.Shard(1, 0).FormedFromGroup)
}

// Recovery loses writes, so naming one shard must leave its neighbours waiting for their nodes.
func TestRecoverOfOneShardLeavesTheOthersOfItsTable(t *testing.T) {
	l := newLeader(t, 2)
	table := l.CreateShards([]int64{1, 2}, []int64{1, 2})
	l.Silence(1)
	l.Answer = metatest.StatusOf(metatest.Address(2), 2, 1,
		&arion.ReplicaReport{TableID: 1, Shard: 0, Group: table.Shards[0].Group, ReplicaID: 2, Term: 5},
		&arion.ReplicaReport{TableID: 1, Shard: 1, Group: table.Shards[1].Group, ReplicaID: 2, Term: 8})

	l.Says("shard.recover a.1 yes")
	require.Equal(t, table.Shards[0], *l.Catalog.Shard(1, 0))
	require.EqualValues(t, 8, l.Catalog.Shard(1, 1).TermBase)
}
