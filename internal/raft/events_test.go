package raft

import (
	"fmt"
	"testing"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/stretchr/testify/require"
)

// A shard's new replica may start on a host while events of its former one are still on their way.
func TestEventsReachOnlyTheirReplica(t *testing.T) {
	h := &Host{hub: newHub()}
	var got []string
	h.Subscribe(9, 1, Events{})
	h.Subscribe(9, 2, Events{
		Leader:  func(leader, term uint64) { got = append(got, fmt.Sprint(leader, " leads in ", term)) },
		Members: func() { got = append(got, "members") },
		Removed: func() { got = append(got, "removed") },
	})
	for _, id := range [][2]uint64{{9, 1}, {8, 2}, {9, 2}, {9, 2}} {
		h.hub.LeaderUpdated(raftio.LeaderInfo{ShardID: id[0], ReplicaID: id[1], LeaderID: 3, Term: 7})
		h.hub.MembershipChanged(raftio.GetNodeInfo(id[0], id[1]))
		h.hub.NodeDeleted(raftio.GetNodeInfo(id[0], id[1]))
		h.Unsubscribe(id[0], id[1])
	}
	require.Equal(t, []string{"3 leads in 7", "members", "removed"}, got)
}
