package raft

import "github.com/arionkv/arion/internal/raft/proto"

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
func (g *Group) WorstSpace() Space {
	g.mu.Lock()
	defer g.mu.Unlock()
	own := Space(g.space.Load())
	if g.stopped {
		return own
	}
	return max(own, g.core.FollowersSpace())
}
