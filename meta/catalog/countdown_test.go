package catalog

import (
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
