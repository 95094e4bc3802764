package track

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestDiffering(t *testing.T) {
	type c = comparison
	for _, tc := range []struct {
		name     string
		compared []comparison
		ids      []int64
		sure     bool
	}{
		{"never compared", []c{{9, 0, 0, ""}, {9, 0, 0, ""}, {9, 0, 0, ""}}, nil, false},
		{"equal", []c{{9, 0, 5, "a"}, {8, 0, 5, "a"}, {7, 0, 5, "a"}}, nil, false},
		{"one differs", []c{{9, 0, 5, "a"}, {8, 0, 5, "b"}, {7, 0, 5, "a"}}, []int64{2}, true},
		{"one is not done", []c{{9, 0, 5, "a"}, {8, 0, 5, ""}, {7, 0, 5, "a"}}, nil, false},
		{"two differ and the third is not done", []c{{9, 0, 5, "a"}, {8, 0, 5, ""}, {7, 0, 5, "b"}}, []int64{1, 3}, false},
		{"two of two differ", []c{{9, 0, 5, "a"}, {8, 0, 5, "b"}}, []int64{1, 2}, false},
		{"all differ", []c{{9, 0, 5, "a"}, {8, 0, 5, "b"}, {7, 0, 5, "c"}}, []int64{1, 2, 3}, false},
		{"one is at an earlier marker", []c{{9, 0, 8, "a"}, {7, 0, 5, "b"}, {9, 0, 8, "a"}}, nil, false},
		{"one was restarted behind the marker", []c{{9, 0, 8, "a"}, {20, 9, 0, ""}, {9, 0, 8, "a"}}, nil, false},
		{"one has gone past the marker and not seen it", []c{{9, 0, 8, "a"}, {20, 0, 5, "a"}, {9, 0, 8, "a"}}, []int64{2}, true},
		{"one has a marker that the others have not", []c{{30, 0, 8, "a"}, {20, 0, 15, "a"}, {30, 0, 8, "a"}}, []int64{2}, true},
		{"the others may still come to it", []c{{9, 0, 8, "a"}, {20, 0, 15, "a"}, {9, 0, 8, "a"}}, nil, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := View{}
			for i, c := range tc.compared {
				v.Replicas = append(v.Replicas, Replica{Replica: catalog.Replica{ID: int64(i) + 1, Voting: true}, compared: c})
			}
			ids, sure := v.Differing()
			require.Equal(t, tc.ids, ids)
			require.Equal(t, tc.sure, sure)
		})
	}
}

// Every way in which four voters and a replica without a vote can have one of two sums, or none yet.
// A replica is replaced by this verdict, so it must take a majority of the voters.
func TestOnlyAMajorityOfVotersCondemnsAReplica(t *testing.T) {
	for n := range 3 * 3 * 3 * 3 * 3 {
		v, votes, holders := View{}, map[string]int{}, map[string][]int64{}
		for id, rest := int64(1), n; id <= 5; id, rest = id+1, rest/3 {
			sum := []string{"", "a", "b"}[rest%3]
			v.Replicas = append(v.Replicas, Replica{Replica: catalog.Replica{ID: id, Voting: id < 5}, compared: comparison{9, 0, 5, sum}})
			if holders[sum] = append(holders[sum], id); id < 5 {
				votes[sum]++
			}
		}
		var want []int64
		if votes["a"] >= 3 {
			want = holders["b"]
		} else if votes["b"] >= 3 {
			want = holders["a"]
		}
		ids, sure := v.Differing()
		require.Equal(t, want != nil, sure, holders)
		require.True(t, !sure || slices.Equal(want, ids), holders)
	}
}
