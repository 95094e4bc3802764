package shard

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/raft"
)

const (
	// applyAllowance is how far a majority may fall behind in applying before the leader slows down.
	applyAllowance = 2 * time.Second
	// slowestPace, in bytes a second, keeps a shard writable while the apply of its followers hangs.
	slowestPace = 1 << 20
	// catchUpShare of the followers' speed is admitted, and the rest goes to their backlog.
	catchUpShare = 0.8
)

// followerPace finds the rate of writes that a majority can apply. An entry commits once it is in their logs, so
// followers whose compactions are behind would otherwise fall back without end, and none could take over in time.
type followerPace struct {
	samples []paceSample // oldest first; only the first is older than applyAllowance
}

// paceSample is how far a leader and the majority had got at some time.
type paceSample struct {
	at                 time.Time
	committed, applied uint64
	proposedBytes      uint64
}

// observe returns the bytes a second that the leader should propose, or 0 for any rate.
func (f *followerPace) observe(now time.Time, p raft.Progress, proposedBytes uint64) uint64 {
	if len(p.Followers) == 0 {
		f.samples = nil
		return 0
	}
	last := paceSample{now, p.Committed, appliedByMajority(p), proposedBytes}
	f.samples = append(f.samples, last)
	for len(f.samples) > 1 && now.Sub(f.samples[1].at) >= applyAllowance {
		f.samples = slices.Delete(f.samples, 0, 1)
	}
	first := f.samples[0]
	elapsed := now.Sub(first.at)
	if elapsed < applyAllowance || last.applied >= first.committed {
		return 0
	}
	entryBytes := float64(last.proposedBytes-first.proposedBytes) / float64(max(last.committed-first.committed, 1))
	speed := float64(last.applied-min(first.applied, last.applied)) * entryBytes / elapsed.Seconds()
	return max(uint64(catchUpShare*speed), slowestPace)
}

// appliedByMajority returns the index that a majority of the voters has applied. The leader's own apply holds
// it back by other means, and followers of earlier releases do not tell theirs, so both count as level.
func appliedByMajority(p raft.Progress) uint64 {
	applied := []uint64{p.Committed}
	for _, f := range p.Followers {
		switch {
		case !f.Voting:
		case f.Applied == 0 && f.Silence < applyAllowance:
			applied = append(applied, p.Committed)
		default:
			applied = append(applied, f.Applied)
		}
	}
	slices.Sort(applied)
	return applied[(len(applied)-1)/2]
}

// FollowersKeepUp reports whether all followers that answer have applied nearly all entries. Work whose entries are
// short but take long to apply must ask, since followerPace goes by bytes.
func (p *Shard) FollowersKeepUp() bool {
	const entries = 64 // followers tell their progress only with each heartbeat
	progress := p.group.Progress()
	return !slices.ContainsFunc(progress.Followers, func(f raft.Follower) bool {
		return f.Silence < applyAllowance && f.Applied+entries < progress.Committed
	})
}
