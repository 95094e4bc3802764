package raft

import (
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Space indicates how low a replica is on disk space.
type Space = proto.Space

// The levels of Space, from best to worst.
const (
	SpaceAmple = proto.SpaceAmple
	SpaceLow   = proto.SpaceLow
	SpaceFull  = proto.SpaceFull
	SpaceSpent = proto.SpaceSpent
)

// SetSpace sets the disk space level that the replica reports to its leader in each reply.
func (g *Group) SetSpace(s Space) { g.space.Store(uint32(s)) }

// WorstSpace returns the worst disk space level among this replica and its responsive followers.
func (g *Group) WorstSpace() Space { return g.spaceWith((*core.Core).FollowersSpace) }

// MajoritySpace is like WorstSpace, but ignores the followers with the least space as long as a majority
// remains.
func (g *Group) MajoritySpace() Space { return g.spaceWith((*core.Core).MajoritySpace) }

func (g *Group) spaceWith(followers func(*core.Core) Space) Space {
	return max(Space(g.space.Load()), inspect(g, followers))
}
