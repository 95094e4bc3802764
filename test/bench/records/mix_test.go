//go:build linux

package records

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// fakeFeeds accepts puts, and answers each get from the feed that lies shift further on.
type fakeFeeds struct {
	feedClient
	shift int
}

func (fakeFeeds) put(context.Context, []byte, []byte, []byte) error { return nil }

func (f fakeFeeds) read(_ context.Context, r *reading) error {
	r.add(r.sortKey, valueOf(r.feed+f.shift, numberOf(r.sortKey)))
	return nil
}

func TestMixTimesEachKindOfCallAndChecksAnswers(t *testing.T) {
	f := feedsContest{contest: &contest{callers: 1}, feeds: 10}
	const rate, length = 100_000, 1995 * time.Microsecond
	for percent, want := range map[int][]quantity{
		0:   {readMedian, readP99},
		50:  {readMedian, readP99, putMedian, putP99},
		100: {putMedian, putP99},
	} {
		figures := sample{}
		m := mix{read: opGet, putPercent: percent, rate: rate}
		calls, err := f.callMix(t.Context(), m, []feedClient{fakeFeeds{}}, length, figures)
		require.NoError(t, err)
		require.Equal(t, 200, calls, "calls that are late are still made")
		require.ElementsMatch(t, append(want, callRate, callersTime), slices.Collect(maps.Keys(figures)))
	}
	_, err := f.callMix(t.Context(), mix{read: opGet, rate: rate}, []feedClient{fakeFeeds{shift: 1}}, length, sample{})
	require.ErrorContains(t, err, "1 wrong")
}

// scoresOf gives each column the figures of its runs, as rates and as latencies. A load has two rounds.
func scoresOf(columns []column, figures ...[]float64) *scores {
	s := &scores{columns: columns, rounds: 2, runs: map[[2]string]series{}}
	for i, c := range columns {
		for _, x := range figures[i] {
			s.add(mixes[0], c.title, sample{callRate: x, readP99: x})
		}
	}
	return s
}

func TestArionIsComparedWithTheBestPeerThatSyncs(t *testing.T) {
	var c contest
	columns := []column{
		{title: "Arion"}, c.kvrocksColumn("", 1, true), c.kvrocksColumn("", 8, true), c.kvrocksColumn("", 1, false),
	}
	s := scoresOf(columns, []float64{60}, []float64{20}, []float64{40}, []float64{90})
	require.Contains(t, s.table(callRate).String(), "| get | 60 | 20 | 40 | 90 | ×1.50 |")
	require.Contains(t, s.table(readP99).String(), "| get | 60 | 20 | 40 | 90 | ×3.00 |")
	require.Empty(t, s.table(putP99).String())
}

func TestBuildsAreComparedWithinEachRound(t *testing.T) {
	columns := []column{{title: "base"}, {title: "control"}, {title: "interrupted"}}
	s := scoresOf(columns, []float64{100, 200, 400, 100}, []float64{90, 220, 480, 140}, []float64{50})
	require.Contains(t, s.table(callRate).String(), "| get | 150 | 180, ×1.15 (1.00 to 1.30) | 50, ×0.50 |")
}
