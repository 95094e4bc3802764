package service

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

func TestSurvivor(t *testing.T) {
	voter := catalog.Replica{Voting: true}
	in := func(state arion.ReplicaState, applied int64) track.Replica {
		return track.Replica{Replica: voter, NodeUp: true, State: state, Applied: applied}
	}
	serving := func(applied int64) track.Replica { return in(arion.ReplicaState_SERVING, applied) }
	copied := func(term, end int64) track.Replica {
		r := in(arion.ReplicaState_LOST, end)
		r.Outdated, r.LogTerm = true, term
		return r
	}
	learner := func(applied int64) track.Replica {
		r := serving(applied)
		r.Voting = false
		return r
	}
	dead := track.Replica{Replica: voter, State: arion.ReplicaState_SERVING, Applied: 99}
	for name, tc := range map[string]struct {
		replicas []track.Replica // the first is to be chosen
		refusal  string
	}{
		"the furthest":                         {replicas: []track.Replica{serving(8), serving(7), dead, dead}},
		"not a damaged one":                    {replicas: []track.Replica{serving(7), in(arion.ReplicaState_FAILED, 9), in(arion.ReplicaState_LOST, 9)}},
		"of copies the later term":             {replicas: []track.Replica{copied(3, 5), copied(2, 9), dead}},
		"then the longer log":                  {replicas: []track.Replica{copied(3, 6), copied(3, 5), dead}},
		"one at work before an equal copy":     {replicas: []track.Replica{serving(5), copied(3, 5), dead}},
		"one without a vote makes no majority": {replicas: []track.Replica{learner(8), serving(7), dead, dead}},
		"one is still opening":                 {[]track.Replica{serving(7), in(arion.ReplicaState_OPENING, 0), dead}, "wait for it"},
		"a copy without data":                  {[]track.Replica{copied(0, 0), dead, dead}, "no replica is at work"},
		"a new one that got nothing yet":       {[]track.Replica{learner(0), dead}, "no replica is at work"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 0)
			for i := range tc.replicas {
				tc.replicas[i].ID = int64(i + 1)
			}
			for range 2 {
				best, _, err := l.survivor(l.state, track.View{Replicas: tc.replicas}, nil)
				if tc.refusal != "" {
					require.ErrorContains(t, err, tc.refusal)
				} else {
					require.NoError(t, err)
					require.EqualValues(t, 1, best.ID)
				}
				slices.Reverse(tc.replicas)
			}
		})
	}
}

func TestRecoverTouchesOnlyWhatIsNamed(t *testing.T) {
	for name, want := range map[string][]int32{"all": {1, 2, 3, 4}, "a": {2}, "a.0": {3}, "a.0.0": {3}, "1": {1}, "2": {4}, "1.0": {1}} {
		l := newLeader(t, 3)
		var reports []*arion.ReplicaReport
		for _, table := range []string{"a", "a", "a.0", "2"} { // a name goes before an id, and before a shard's number
			made := l.create(table, 1, 2, 3)
			reports = append(reports, &arion.ReplicaReport{TableID: made.ID, Group: made.Shards[0].Group, ReplicaID: 3})
			l.must(&catalog.DropTable{Name: "a", SuccessIfNotExist: true})
		}
		l.silence(1, 2)
		l.answer, l.proposed = statusOf(address(3), 3, 1, reports...), nil
		l.refuses("shard.recover b yes", "neither a table nor a shard")
		l.refuses("shard.recover "+name+" no", "wrong arguments")
		l.says("shard.recover " + name + " yes")
		var got []int32
		for _, c := range l.proposed {
			got = append(got, c.(*catalog.ReformShard).TableID)
		}
		require.Equal(t, want, got, name)
	}
}

// reportOf makes r all that a node reports, as the replica of shard 1.0 that has the node's number.
func (l *leader) reportOf(id int64, r arion.ReplicaReport) {
	r.TableID, r.ReplicaID = 1, id
	l.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id}, Replicas: []*arion.ReplicaReport{&r}})
}

func TestDryRunTellsTheAgeOfEachCopy(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	for i, r := range []arion.ReplicaReport{{AppliedIndex: 1}, {AppliedIndex: 50, Term: 2, WrittenUnixMs: l.now.Add(-9 * time.Hour).UnixMilli()}, {AppliedIndex: 60, Term: 1}} {
		l.must(&catalog.RegisterNode{Node: *l.state.Node(int64(i + 1)), Outdated: true})
		r.State = arion.ReplicaState_LOST
		l.reportOf(int64(i+1), r)
	}
	require.Regexp(t, `formed anew from replica 2 .*replica 1 .*its log is lost.*replica 2 .*9h0m0s ago.*replica 3 .*never written`, l.says("shard.recover a"))
}

func TestRecoverGoesOnAfterAShardThatCannotBeSaved(t *testing.T) {
	l := newLeader(t, 3)
	l.create("gone", 1)
	l.create("unconfirmed", 1, 2, 3)
	l.create("saved", 1, 2, 3)
	l.silence(1, 2)
	l.answer = statusOf(address(3), 3, 1, &arion.ReplicaReport{TableID: 2, Group: 7, ReplicaID: 3},
		&arion.ReplicaReport{TableID: 3, Group: l.state.Shard(3, 0).Group, ReplicaID: 3})
	require.Regexp(t, `^1.0 refused: .*\n2.0 failed: .*\n3.0 is formed anew`, l.says("shard.recover all yes"))
	l.refuses("shard.recover all yes", "wait for it") // sent again, it leaves the new group alone
}

func TestTermsAddUpOverTwoRecoveries(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.must(&catalog.ReformShard{TableID: 1, ReplicaID: 1, Term: 40, Number: catalog.DrawNumber()})
	survivor, report := l.state.Shard(1, 0).Replicas[0], &arion.ReplicaReport{TableID: 1, Group: l.state.Shard(1, 0).Group, ReplicaID: 2, Term: 3}
	l.answer = statusOf(address(1), 1, 1, report)
	term, err := l.termOf(l.ctx, l.state, 1, 0, survivor)
	require.NoError(t, err)
	require.EqualValues(t, 43, term)

	l.answer = statusOf(address(1), 9, 1, report)
	_, err = l.termOf(l.ctx, l.state, 1, 0, survivor)
	require.ErrorContains(t, err, "does not confirm", "another node has the address")
}

// Forming the group anew from the replica that has not reached the entry would lose writes.
func TestStoppedShardSkipsTheEntryAndKeepsItsReplicas(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	for id := int64(1); id <= 2; id++ {
		l.reportOf(id, arion.ReplicaReport{State: arion.ReplicaState_FAILED, StuckIndex: 40})
	}
	l.says("shard.recover a")
	require.Empty(t, l.proposed)
	l.says("shard.recover a yes")
	require.Equal(t, []catalog.Command{&catalog.SkipEntry{TableID: 1, Index: 40}}, l.proposed)
}

// The survivor may be replaced, or the shard recovered by somebody else, while its node is asked.
// A second recovery would give up what was written since the first.
func TestTwoRecoveriesAtOnceFormOneGroup(t *testing.T) {
	l := newLeader(t, 3)
	group := l.create("a", 1, 2, 3).Shards[0].Group
	l.silence(1, 2)
	l.answer = statusOf(address(3), 3, 1, &arion.ReplicaReport{TableID: 1, Group: group, ReplicaID: 3})
	l.beforeNextProposal(func() { l.says("shard.recover a yes") })

	_, err := l.run("shard.recover", "a", "yes")
	require.ErrorContains(t, err, "has no replica 3")
	require.Equal(t, group, l.state.Shard(1, 0).FormedFromGroup)
}

// Recovery loses writes, so naming one shard must leave its neighbours waiting for their nodes.
func TestRecoverOfOneShardLeavesTheOthersOfItsTable(t *testing.T) {
	l := newLeader(t, 2)
	table := l.createShards([]int64{1, 2}, []int64{1, 2})
	l.silence(1)
	l.answer = statusOf(address(2), 2, 1,
		&arion.ReplicaReport{TableID: 1, Shard: 0, Group: table.Shards[0].Group, ReplicaID: 2, Term: 5},
		&arion.ReplicaReport{TableID: 1, Shard: 1, Group: table.Shards[1].Group, ReplicaID: 2, Term: 8})

	l.says("shard.recover a.1 yes")
	require.Equal(t, table.Shards[0], *l.state.Shard(1, 0))
	require.EqualValues(t, 8, l.state.Shard(1, 1).TermBase)
}
