package track

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// A node that was refused is planned with no more, and forgotten only once it does not run; what it says of leaders still counts.
func TestRefused(t *testing.T) {
	tr, clk := newTracker()
	tr.Synced(request(11, 1))
	require.True(t, tr.Alive(11))
	q := request(11, 1, report(1, 3, 1))
	q.Node.RPCAddress = "a:1"
	tr.Refused(q, Refusal{Node: q.Node, Why: "an older copy"})
	require.False(t, tr.Alive(11))
	require.EqualValues(t, 1, tr.Shard(table(), 0).Leader.ID)
	require.False(t, tr.Disobeyed(), "it holds nothing that is missing here")
	tr.Refused(q, Refusal{Node: q.Node, Blocks: true})
	require.True(t, tr.Disobeyed())
	require.Len(t, tr.Refusals(), 1)

	refused, err := tr.ForgetRefusal("a:1")
	require.True(t, refused)
	require.ErrorContains(t, err, "a:1 is running: stop it first")
	clk.pass(syncWindow)
	refused, err = tr.ForgetRefusal("a:1")
	require.True(t, refused)
	require.NoError(t, err)
	refused, _ = tr.ForgetRefusal("a:1")
	require.False(t, refused)
	require.False(t, tr.Disobeyed())
}

// A new leader waits for the word of the nodes that may be alive, and not for ever.
func TestAwaited(t *testing.T) {
	for _, tc := range []struct {
		name string
		run  func(*Tracker, *clock)
		want bool
	}{
		{"not heard of yet", func(*Tracker, *clock) {}, true},
		{"for long", func(_ *Tracker, c *clock) { c.pass(syncWindow + 1) }, false},
		{"has synced", func(tr *Tracker, _ *clock) { tr.sync(1, 1) }, false},
		{"has synced with this one when it led before", func(tr *Tracker, c *clock) { tr.sync(1, 1); c.pass(time.Minute); tr.Lead() }, true},
		{"is dead by gossip", func(tr *Tracker, _ *clock) { tr.Member(1, 1, false) }, false},
		{"another one is seen by gossip", func(tr *Tracker, _ *clock) { tr.sync(1, 1); tr.Member(2, 1, true) }, true},
	} {
		tr, clk := newTracker()
		clk.pass(time.Second)
		tr.Lead()
		tc.run(tr, clk)
		require.Equal(t, tc.want, tr.Awaited([]*catalog.Node{{ID: 1, State: catalog.NodeActive}, {ID: 9, State: catalog.NodeReplaced}}), tc.name)
	}
}

// Most of a shard's voters decide where it has stopped.
func TestStopped(t *testing.T) {
	for _, tc := range []struct {
		stuck []int64
		want  int64
	}{
		{[]int64{0, 0, 0}, 0},
		{[]int64{7, 0, 0}, 0},
		{[]int64{7, 0, 7}, 7},
		{[]int64{7, 8, 9}, 0},
		{[]int64{8}, 8},
	} {
		v := View{}
		for i, at := range tc.stuck {
			v.Replicas = append(v.Replicas, Replica{Replica: catalog.Replica{ID: int64(i) + 1, Voting: true}, Stuck: at, Error: "cannot read"})
		}
		v.Replicas = append(v.Replicas, Replica{Replica: catalog.Replica{ID: 9}, Stuck: 99}) // has no vote
		index, why := v.Stopped()
		require.Equal(t, tc.want, index, tc.stuck)
		require.Equal(t, tc.want != 0, why != "")
	}
}

// The highest table of which any node has data, known to the catalog or not.
func TestHighestTable(t *testing.T) {
	tr, _ := newTracker()
	tr.Holds([]*arion.ReplicaReport{{TableID: 5}, {TableID: 12}})
	tr.Holds([]*arion.ReplicaReport{{TableID: 7}})
	require.EqualValues(t, 12, tr.HighestTable())
}

// The version and the log position of a refused node belong to another history. Taken over, they
// would say that it knows this catalog.
func TestRefusedSyncLeavesVersionAndPlaceAlone(t *testing.T) {
	tr, _ := newTracker()
	q := request(11, 1)
	q.KnownVersion, q.Log = 5, 50
	tr.Synced(q)

	q.KnownVersion, q.Log = 9, 90
	tr.Refused(q, Refusal{Node: q.Node})
	require.EqualValues(t, 5, tr.KnownVersion(11))
	require.EqualValues(t, 50, tr.Position(11).Log)
}

func TestGossipDoesNotSpeakForARefusedNode(t *testing.T) {
	tr, _ := newTracker()
	q := request(11, 1)
	tr.Refused(q, Refusal{Node: q.Node})
	tr.Member(11, 1, true)
	tr.Heard(11, []*arion.ReplicaReport{report(1, 5, 1)})

	require.False(t, tr.Alive(11))
	require.False(t, tr.Rumoured(11))
	require.False(t, tr.Awaited([]*catalog.Node{{ID: 11}}), "it has had its say")
}

// A server that holds lost tables blocks creations even when it is stopped. Wiping it, which gives
// it a new node id, is one way to end that.
func TestRefusalEndsWhenTheAddressIsAccepted(t *testing.T) {
	tr, clk := newTracker()
	at := func(id int64, addr string) *arion.SyncRequest {
		return &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: id, RPCAddress: addr}}
	}
	tr.Refused(at(1, "a:1"), Refusal{Blocks: true})
	clk.pass(time.Hour)
	tr.Synced(at(2, "b:1"))
	require.True(t, tr.Disobeyed())

	tr.Synced(at(3, "a:1"))
	require.False(t, tr.Disobeyed())
}
