package service

import (
	"slices"
	"testing"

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
			reports = append(reports, &arion.ReplicaReport{TableID: l.create(table, 1, 2, 3).ID, ReplicaID: 3})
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
