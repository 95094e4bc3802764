package raft

import (
	"github.com/arionkv/arion/internal/raft/core"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Space says how short of disk space a replica is.
type Space = proto.Space

// The degrees of Space, from the best to the worst.
const (
	SpaceAmple = proto.SpaceAmple
	SpaceLow   = proto.SpaceLow
	SpaceFull  = proto.SpaceFull
	SpaceSpent = proto.SpaceSpent
)

// SetSpace sets what the replica tells its leader with each reply.
func (g *Group) SetSpace(s Space) { g.space.Store(uint32(s)) }

// WorstSpace returns the worst Space of this replica and of the followers that answer it.
func (g *Group) WorstSpace() Space { return g.spaceWith((*core.Core).FollowersSpace) }

// MajoritySpace is WorstSpace without the fullest followers, as long as a majority remains.
func (g *Group) MajoritySpace() Space { return g.spaceWith((*core.Core).MajoritySpace) }

func (g *Group) spaceWith(followers func(*core.Core) Space) Space {
	return max(Space(g.space.Load()), inspect(g, followers))
}
