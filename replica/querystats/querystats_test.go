package querystats

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

func TestFrequentKindEntersAFullRanking(t *testing.T) {
	var r Ranking
	var now time.Time
	for i := range 5 * MaxKinds {
		r.Add(&ops.QueryCost{QueryKind: ops.QueryKind{Filter: strconv.Itoa(i)}, Cost: 10}, now)
		if i > MaxKinds {
			r.Add(&ops.QueryCost{QueryKind: ops.QueryKind{Filter: "frequent"}, Cost: 1}, now)
		}
	}
	ranked := ops.RankQueries(r.Report(now), nil)
	require.Len(t, ranked, MaxKinds)
	require.Equal(t, "frequent", ranked[0].Filter)
}

func TestRedefinedIndexIsCountedAnew(t *testing.T) {
	index := func(name, path string) setting.Index {
		x, err := setting.ParseRecordIndex(setting.RecordIndex{Name: name, Paths: []string{path}})
		require.NoError(t, err)
		return x
	}
	var x Indexes
	var now time.Time
	for _, used := range []string{"a", "b", ""} {
		request := &ops.QueryCost{QueryKind: ops.QueryKind{Index: used}, Calls: 1}
		x.Add(request, []setting.Index{index("a", "a"), index("b", "b")}, now)
	}
	uses := x.Report(map[int32][]setting.Index{0: {index("b", "b"), index("a", "c")}}, now.Add(time.Hour))
	require.Equal(t, []ops.IndexUse{{Index: "b", Reads: 1, OtherQueries: 2, Watched: time.Hour}, {Index: "a"}}, uses)
}
