package raft

import (
	"maps"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A new group has no leader that could be alive, so there is nothing to wait an election
// timeout for: its first member asks for votes at once, and again until somebody leads. The
// others wait as usual, in case that one is not there.
//
// These are pre-votes, which change nothing where they are refused, and the promises of
// guard hold for them as for all others.

// firstPause is the time between the first two requests for votes. The other members
// start within some of these; pauses grow, in case they do not.
const firstPause = 4 * time.Millisecond

// isFirst reports whether a replica that is about to start is the first member of a new group.
func (h *Host) isFirst(g Group) bool {
	return !g.Join && len(g.Members) > 0 && !h.HasReplica(g.ShardID, g.ReplicaID) && slices.Min(slices.Collect(maps.Keys(g.Members))) == g.ReplicaID
}

// campaign has a replica ask for votes until an election is due anyway.
func (h *Host) campaign(g Group) {
	end := time.Now().Add(h.ElectionTimeout())
	for pause := firstPause; time.Now().Before(end); pause += pause / 4 {
		h.transport.pacer.deliver(localMessage(g.ShardID, g.ReplicaID, localCampaign))
		select {
		case <-time.After(pause):
		case <-h.closing:
			return
		}
	}
}

// eager wraps a replica's handler and turns the local messages from campaign into election
// timeouts. It stops doing so at the first sign of an election or a leader.
func eager(replicaID uint64, next handler) handler {
	heard := false
	return func(m raftpb.Message) error {
		switch m.Type {
		case raftpb.NoOP:
			if isLocal(&m, localCampaign) && !heard {
				m = raftpb.Message{Type: raftpb.Election, From: replicaID}
			}
		case raftpb.RequestPreVoteResp, raftpb.RequestVote, raftpb.Heartbeat, raftpb.Replicate, raftpb.InstallSnapshot:
			heard = true // an election is under way, or over: to begin another would end it
		}
		return next(m)
	}
}
