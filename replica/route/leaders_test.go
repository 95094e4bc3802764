package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
)

// heard is gossip among nodes whose address is their number.
type heard []Report

func (h *heard) EachReport(f func(Report)) {
	for _, r := range *h {
		f(r)
	}
}

func (*heard) Address(node int64) string { return strings.TrimPrefix(fmt.Sprint(node), "0") }

// seenBy is the router of a node that goes by gossip alone.
func (h *heard) seenBy(node int64) *Router {
	return &Router{directory: directory{self: node, cluster: h, local: func(func(int32, int32, *host.Replica)) {}}}
}

// says is a report of replica n, which lies on node 10n.
func says(n, leader, term int64) Report {
	return Report{Node: 10 * n, Replica: n, Leader: leader, Term: term, Slots: key.AllSlots}
}

func TestLeaderByGossip(t *testing.T) {
	for name, tc := range map[string]struct {
		heard
		want string
	}{
		"deposed leader insists":    {heard{says(2, 2, 4), says(3, 3, 5)}, "30"},
		"lone candidate counts up":  {heard{says(2, 2, 4), says(3, 0, 9)}, "20"},
		"a follower is quicker":     {heard{says(2, 3, 5), says(3, 2, 4)}, "30"},
		"this node leads":           {heard{says(1, 1, 5), says(2, 2, 4)}, ""},
		"leader has never reported": {heard{says(2, 3, 5)}, ""},
		"no election yet":           {heard{says(2, 0, 1)}, ""},
	} {
		for range 2 {
			require.Equal(t, tc.want, tc.seenBy(10).ShardAt(0, 7).Leader, name)
			slices.Reverse(tc.heard)
		}
	}
}

func TestShardsWhileAFollowerHasMissedASplit(t *testing.T) {
	parent, child := says(2, 2, 1), says(3, 3, 1)
	parent.Slots.To, child.Shard, child.Slots.From = 0x8000, 1, 0x8000
	g := (&heard{child, says(1, 2, 1), parent}).seenBy(99)
	require.Equal(t, []Shard{{Slots: parent.Slots, Leader: "20"}, {Slots: child.Slots, Leader: "30"}}, g.Shards(0))
	require.Equal(t, "30", g.ShardAt(0, 0x8000).Leader)
	require.Zero(t, g.ShardAt(5, 0), "another table")
}

func TestNodesAgreeOnTheNumbersOfCopies(t *testing.T) {
	for leader, want := range map[int64][]int{1: {0, 1, 2}, 4: {2, 0, 1}, 0: {1, 2, 3}} {
		h := heard{says(1, leader, 1), says(4, leader, 1), says(7, leader, 1)}
		for i, r := range h {
			require.Equal(t, want[i], h.seenBy(r.Node).ShardAt(0, 0).Copy, "leader %d, node %d", leader, r.Node)
		}
	}
}

// slowGossip makes every rebuild of the directory wait for a value.
type slowGossip struct {
	heard
	reports chan Report
}

func (g *slowGossip) EachReport(f func(Report)) { f(<-g.reports) }

func TestCallsDoNotWaitWhileAUsableDirectoryIsRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gossip := &slowGossip{reports: make(chan Report, 1)}
		rt := gossip.seenBy(99)
		rt.directory.cluster = gossip
		gossip.reports <- says(1, 1, 1)
		require.Equal(t, "10", rt.ShardAt(0, 0).Leader)

		time.Sleep(directoryLife + time.Millisecond)
		for range 3 {
			require.Equal(t, "10", rt.ShardAt(0, 0).Leader, "the rebuild is blocked")
		}
		gossip.reports <- says(2, 2, 2)
		synctest.Wait()
		require.Equal(t, "20", rt.ShardAt(0, 0).Leader)

		time.Sleep(time.Minute)
		gossip.reports <- says(3, 3, 3)
		require.Equal(t, "30", rt.ShardAt(0, 0).Leader, "an expired directory is not used")
	})
}
