package catalog

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRetentionDoesNotDependOnTheWallClock(t *testing.T) {
	const reserve = 1000
	r, s := rand.New(rand.NewPCG(1, 1)), after(t, withNodes(t, 1), tableOn("a", []int64{1}), &TableReady{1})
	number := s.Table(1).Number
	for range 20 {
		dropped := after(t, s, &DropTable{Name: "a", NowUnixSec: r.Int64N(1 << 32), ReserveSec: reserve})
		for passed := int64(0); passed < reserve; {
			sec := r.Int64N(maxCountSec + 1)
			dropped, passed = after(t, dropped, &PurgeTables{r.Int64N(1 << 32), []Passed{{1, sec}}}), passed+sec
			require.Equal(t, passed >= reserve, dropped.Gone(1, number, 0, 1))
		}
	}
}

// The reconciler may have planned the purge just before an operator's recall was committed.
func TestLatePurgeSparesARecalledTableAndANewOneOfTheName(t *testing.T) {
	purge := &PurgeTables{Passed: []Passed{{1, 1}, {1, 1}}}
	s := after(t, withNodes(t, 1), tableOn("a", []int64{1}), &TableReady{1}, &DropTable{Name: "a", ReserveSec: 1})
	require.NotNil(t, after(t, s, &RecallTable{TableID: 1}, purge, &TableReady{1}, purge).TableNamed("a"))

	s = after(t, s, tableOn("a", []int64{1}), purge)
	require.Nil(t, s.Table(1))
	require.EqualValues(t, 2, s.TableNamed("a").ID)
}

// A leader that wakes from a suspended machine measures hours at once, and a faulty one might
// measure less than nothing.
func TestOneMeasurementTakesLittleOffTheRetention(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("a", []int64{1}), &TableReady{1}, &DropTable{Name: "a", ReserveSec: 1000})
	for sec, left := range map[int64]int64{math.MinInt64: 1000, -1: 1000, 120: 880, 121: 880, math.MaxInt64: 880} {
		require.Equal(t, left, after(t, s, &PurgeTables{Passed: []Passed{{1, sec}}}).Table(1).LeftSec, "after %d s", sec)
	}
}

// The time of the purge is only shown. It should be true after an outage, yet not waver with each count.
func TestShownExpiryFollowsOnlyLargeDrifts(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("a", []int64{1}), &TableReady{1}, &DropTable{Name: "a", NowUnixSec: 5000, ReserveSec: 1000})
	for drift, shown := range map[int64]int64{-121: 5879, -120: 6000, 120: 6000, 121: 6121} {
		counted := after(t, s, &PurgeTables{NowUnixSec: 5060 + drift, Passed: []Passed{{1, 60}}})
		require.Equal(t, shown, counted.Table(1).ExpireUnixSec, "drift of %d s", drift)
	}
}

// The tables are copied once per command, and then changed in place as they shift.
func TestOneCountdownPurgesSomeTablesAndCountsOthers(t *testing.T) {
	s, count := withNodes(t, 1), new(PurgeTables)
	for i, reserve := range []int64{1, 1, 5, 1, 5, 1} {
		id := int32(i + 1)
		s = after(t, s, tableOn("a", []int64{1}), &TableReady{id}, &DropTable{Name: "a", ReserveSec: reserve})
		count.Passed = append(count.Passed, Passed{id, 1})
	}
	image := s.Snapshot()

	next, r := s.Apply(s.Index+1, count)
	require.EqualValues(t, 4, r.Value)
	require.Equal(t, []int32{3, 5}, next.TablesOn(1))
	require.EqualValues(t, 4, next.Table(5).LeftSec)
	require.Equal(t, image, s.Snapshot())
	checkInvariants(t, next)
}
