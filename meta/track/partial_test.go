package track

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
)

func numbered(id, since int64, reports ...*arion.ReplicaReport) *arion.SyncRequest {
	q := request(11, 1, reports...)
	q.ReportID, q.SinceReport = id, since
	return q
}

func TestPartialSyncNeedsWhatItGoesOnFrom(t *testing.T) {
	for name, tc := range map[string]struct {
		between func(*Tracker)
		taken   bool
	}{
		"nothing":                {func(*Tracker) {}, true},
		"an answer without news": {func(tr *Tracker) { tr.Told(11, []*arion.ReplicaReport{report(1, 5, 1)}) }, true},
		"an answer with news":    {func(tr *Tracker) { tr.Told(11, []*arion.ReplicaReport{report(1, 5, 0)}) }, false},
		"a late SYNC":            {func(tr *Tracker) { tr.Synced(numbered(6, 0, report(1, 4, 1))) }, false},
		"a refusal":              {func(tr *Tracker) { tr.Refused(numbered(7, 0, report(1, 5, 1)), Refusal{}) }, false},
		"another catalog":        {(*Tracker).Lead, false},
	} {
		tr, _ := newTracker()
		require.False(t, tr.Synced(numbered(7, 6)))
		require.True(t, tr.Synced(numbered(7, 0, report(1, 5, 1))))
		tc.between(tr)
		require.Equal(t, tc.taken, tr.Synced(numbered(8, 7, report(2, 5, 1))), name)
		require.Equal(t, tc.taken, tr.Report(11, 1, 0, 2) != nil, name)
		require.NotNil(t, tr.Report(11, 1, 0, 1), name)
	}
}

func TestSizeFromBeforeASplitDoesNotCount(t *testing.T) {
	tr, _ := newTracker()
	split, behind := report(1, 5, 1), report(2, 5, 1)
	split.EndSlot, split.SizeBytes, behind.EndSlot, behind.SizeBytes = 0x4000, 50, 0x8000, 100
	tr.Synced(request(11, 1, split))
	tr.Synced(request(12, 1, behind))
	shard := catalog.Shard{Slots: key.Slots{To: 0x4000}, Replicas: []catalog.Replica{{ID: 1, NodeID: 11}, {ID: 2, NodeID: 12}}}
	require.EqualValues(t, 50, tr.Shard(&catalog.Table{ID: 1, Shards: []catalog.Shard{shard}}, 0).SizeBytes)
}

func TestOnlyNewsWakesTheLoop(t *testing.T) {
	tr, clk := newTracker()
	expect := func(q *arion.SyncRequest, wakes, stale bool, why string) {
		changed, woke := tr.Changed(), false
		require.True(t, tr.Synced(q), why)
		select {
		case <-changed:
			woke = true
		default:
		}
		require.Equal(t, wakes, woke, why)
		require.Equal(t, stale, tr.TakeChanged()[1], why)
	}
	expect(numbered(1, 0, report(1, 5, 1)), true, true, "the first")
	expect(numbered(2, 0, report(1, 5, 1)), false, false, "the same again")
	expect(numbered(3, 2), false, false, "left out")
	ready := report(1, 5, 1)
	ready.BaseReady = true
	expect(numbered(4, 3, ready), true, true, "any field counts")
	clk.pass(time.Minute)
	require.True(t, tr.TakeChanged()[1], "followers have had their time to reach the first report")
	expect(numbered(5, 4), true, false, "the node is back")
	expect(numbered(6, 0), true, true, "the replica has vanished")
	informed := numbered(7, 6)
	informed.KnownVersion = 9
	expect(informed, true, false, "somebody may wait for the node to know")
}

// One tracker gets every report in full. The other gets differences, over a network that loses
// requests and answers, and answers to status calls in between.
func TestPartialSyncsAddUpToFullOnes(t *testing.T) {
	full, _ := newTracker()
	tr, _ := newTracker()
	r, partials := rand.New(rand.NewPCG(1, 1)), 0
	now, acked, since := []*arion.ReplicaReport{report(1, 1, 1), report(2, 1, 1), report(3, 1, 1)}, []*arion.ReplicaReport(nil), int64(0)
	for id := int64(1); id < 1000; id++ {
		i := r.Int64N(3)
		now[i] = report(i+1, 1, r.Int64N(2))
		changed := slices.DeleteFunc(slices.Clone(now), func(x *arion.ReplicaReport) bool { return acked != nil && reflect.DeepEqual(x, acked[x.ReplicaID-1]) })
		switch r.IntN(6) {
		case 0: // the request is lost
		case 1: // the answer is lost
			tr.Synced(numbered(id, since, changed...))
		case 2:
			tr.Told(11, now)
		default:
			if tr.Synced(numbered(id, since, changed...)) {
				partials++
			} else {
				tr.Synced(numbered(id, 0, now...))
			}
			acked, since = slices.Clone(now), id
			full.Synced(numbered(id, 0, now...))
			require.Equal(t, full.nodes[11].replicas, tr.nodes[11].replicas, "report %d", id)
		}
	}
	require.Greater(t, partials, 200)
}
