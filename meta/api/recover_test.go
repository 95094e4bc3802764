package api_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/test/metatest"
)

func TestSurvivor(t *testing.T) {
	voter := catalog.Replica{Voting: true}
	in := func(state arion.ReplicaState, applied int64) track.Replica {
		return track.Replica{Replica: voter, NodeUp: true, State: state, Applied: applied}
	}
	serving := func(applied int64) track.Replica { return in(arion.ReplicaState_SERVING, applied) }
	damaged := func(applied int64) track.Replica {
		r := in(arion.ReplicaState_FAILED, applied)
		r.Error = "damaged"
		return r
	}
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
		"a healthy one first":                  {replicas: []track.Replica{serving(7), damaged(9), dead}},
		"a damaged one that runs":              {replicas: []track.Replica{damaged(9), learner(0), dead}},
		"the furthest damaged one":             {replicas: []track.Replica{damaged(9), damaged(8), dead, dead}},
		"damaged ones with a quorum":           {[]track.Replica{damaged(9), damaged(8), dead}, "a leader will be elected"},
		"a damaged one that is closed":         {[]track.Replica{damaged(0), dead}, "no replica is running"},
		"of copies the later term":             {replicas: []track.Replica{copied(3, 5), copied(2, 9), dead}},
		"then the longer log":                  {replicas: []track.Replica{copied(3, 6), copied(3, 5), dead}},
		"one at work before an equal copy":     {replicas: []track.Replica{serving(5), copied(3, 5), dead}},
		"one without a vote makes no majority": {replicas: []track.Replica{learner(8), serving(7), dead, dead}},
		"one is still opening":                 {[]track.Replica{serving(7), in(arion.ReplicaState_OPENING, 0), dead}, "wait for it"},
		"a copy without data":                  {[]track.Replica{copied(0, 0), dead, dead}, "no replica is running"},
		"a new one that got nothing yet":       {[]track.Replica{learner(0), dead}, "no replica is running"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 0)
			for i := range tc.replicas {
				tc.replicas[i].ID = int64(i + 1)
			}
			for range 2 {
				best, _, err := api.Survivor(l.Service, l.Catalog, track.View{Replicas: tc.replicas}, nil)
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

func TestTermsAddUpOverTwoRecoveries(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Must(&catalog.ReformShard{TableID: 1, ReplicaID: 1, Term: 40, Number: catalog.DrawNumber()})
	survivor, report := l.Catalog.Shard(1, 0).Replicas[0], &arion.ReplicaReport{TableID: 1, Group: l.Catalog.Shard(1, 0).Group, ReplicaID: 2, Term: 3}
	l.Answer = metatest.StatusOf(metatest.Address(1), 1, 1, report)
	term, err := api.TermOf(l.Service, l.Context(), l.Catalog, 1, 0, survivor)
	require.NoError(t, err)
	require.EqualValues(t, 43, term)

	l.Answer = metatest.StatusOf(metatest.Address(1), 9, 1, report)
	_, err = api.TermOf(l.Service, l.Context(), l.Catalog, 1, 0, survivor)
	require.ErrorContains(t, err, "did not confirm", "another node has the address")
}
