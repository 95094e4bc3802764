package nodesync

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/test/metatest"
)

// TestCopies: some living nodes, of as many zones as possible, are given the catalog when it has changed, and not more often than
// they should.
func TestCopies(t *testing.T) {
	now := time.Unix(1000, 0)
	clock := func() time.Time { return now }
	s := New(&dispatch.Dispatcher{Service: api.New(api.Options{Tracker: track.New(time.Minute, clock), Now: clock})}, Options{})
	state, index := catalog.New(), uint64(0)
	apply := func(c catalog.Command) {
		index++
		state, _ = state.Apply(index, c)
	}
	for id := int64(1); id <= 9; id++ {
		zone := "near"
		if id == 9 {
			zone = "far"
		}
		apply(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: string(rune('a' + id)), Zone: zone}})
		s.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id}})
	}
	s.Tracker.Member(1, 1, false) // dead
	now = now.Add(31 * time.Second)
	require.Equal(t, []int64{2, 9, 3, 4, 5}, s.copyHolders(state))

	ask := func(node, has int64) *arion.SyncResponse {
		r := arion.NewSyncResponse()
		s.copyFor(state, &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: node}, CatalogCopy: has}, r)
		return r
	}
	r := ask(2, 0)
	require.Equal(t, state.Snapshot(), r.Catalog)
	require.EqualValues(t, state.Index, r.CatalogIndex)
	require.Empty(t, ask(2, 0).Catalog, "too soon")
	require.Empty(t, ask(8, 0).Catalog, "not one of them")
	require.NotEmpty(t, ask(3, 0).Catalog)

	now = now.Add(copyPause)
	require.Empty(t, ask(2, r.CatalogIndex).Catalog, "nothing has changed")
	apply(&catalog.ConfirmLeaders{})
	require.Empty(t, ask(2, r.CatalogIndex).Catalog, "nothing that counts")
	apply(&catalog.SetLevel{Level: catalog.LevelLively})
	require.Greater(t, ask(2, r.CatalogIndex).CatalogIndex, r.CatalogIndex)
}

func TestAnotherNodeTakesOverTheCopyOfADeadOne(t *testing.T) {
	l := newLeader(t, copyHolders+1)
	require.Empty(t, l.Sync(l.Context(), metatest.SyncOf(copyHolders+1, "c", nil), l.Time, "").Catalog)
	l.Silence(1)
	require.NotEmpty(t, l.Sync(l.Context(), metatest.SyncOf(copyHolders+1, "c", nil), l.Time, "").Catalog)
}

func TestLargeCatalogIsCopiedLessOften(t *testing.T) {
	l := newLeader(t, 1)
	for i := range 5 {
		l.Must(&catalog.ChangePlan{Name: fmt.Sprint(i), Now: strings.Repeat("x", copyRate)})
	}
	var sent []int
	for second := range 13 {
		if len(l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "").Catalog) > 0 {
			sent = append(sent, second)
		}
		l.Time = l.Time.Add(time.Second)
	}
	require.Equal(t, []int{0, 6, 12}, sent)
}

// The tracker counts a replaced node as alive for some more seconds, but its disk is gone.
func TestReplacedNodeKeepsNoCopy(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: metatest.Address(1)}})
	l.Report()
	require.Equal(t, []int64{9, 2}, l.copyHolders(l.Catalog))
}

// An answer beyond the size of a frame would cut the node off from its assignments.
func TestCatalogThatIsTooLargeIsNotSent(t *testing.T) {
	l, megabyte := newLeader(t, 1), strings.Repeat("x", 1<<20)
	for i := range maxCopy >> 20 {
		l.Must(&catalog.ChangePlan{Name: fmt.Sprint(i), Now: megabyte})
	}
	r := l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "")
	require.Equal(t, code.OK, r.Err.Code())
	require.Zero(t, len(r.Catalog))
	require.False(t, l.copyDue(l.Catalog, 1), "nor is it encoded again for every SYNC")
}
