package rebuild

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

func TestNoteOfAMissingMajorityCountsVotersOnly(t *testing.T) {
	for voters := 1; voters <= 4; voters++ {
		w := newWorld(t, 5)
		w.create("t", 1, []int64{2, 3, 4, 5}[:voters]...)
		w.do(&catalog.AddReplica{TableID: 1, NodeID: 1})
		for reached := 0; reached <= voters; reached++ {
			notes := rebuild(w.all(w.s)[:1+reached]).Notes
			require.Equal(t, reached < voters/2+1, slices.Contains(kinds(notes), NoMajority), "%d of %d", reached, voters)
			require.Equal(t, voters-reached, strings.Count(fmt.Sprint(Texts(notes)), "could not be reached"),
				"empty servers are not missed")
		}
	}
}

func TestNotesOfALargeTableStayShort(t *testing.T) {
	w := newWorld(t, 2)
	w.create("t", 16, 1, 2)
	require.Regexp(t, `: 16 shards have too few .* 9 \(1 of 2\) and 6 more`, rebuild(w.all(nil)[:1]).Notes[1].Text)
}

func TestShardThatNobodyKnowsIsNamedAndNotStartedEmpty(t *testing.T) {
	w := newWorld(t, 2)
	w.do(&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 2, ReplicaCount: 1, Placement: [][]int64{{1}, {2}}})
	r := rebuild(w.all(nil)[:1])
	require.Equal(t, []Kind{Unheld}, kinds(r.Notes))
	w.s = r.State
	require.Equal(t, fault.WrongState, w.try(&catalog.AddReplica{TableID: 1, Shard: 1, NodeID: 1}).Code)
}
