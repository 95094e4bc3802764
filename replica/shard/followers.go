package shard

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/raft"
)

const (
	// applyAllowance is how far a majority may lag in applying entries before the leader throttles writes.
	applyAllowance = 2 * time.Second
	// slowestPace is the minimum write rate, in bytes per second. It keeps a shard writable while apply is
	// stalled on its followers.
	slowestPace = 1 << 20
	// catchUpShare is the fraction of the followers' apply rate that is granted to new writes. The rest is left
	// for clearing their backlog.
	catchUpShare = 0.8
)

// followerPace estimates the write rate that a majority of replicas can apply. An entry commits as soon as it
// is in their logs, so followers whose compactions are behind would otherwise lag further and further, and
// none could take over quickly after a failure.
type followerPace struct {
	samples []paceSample // oldest first; only the first is older than applyAllowance
}

// paceSample records the progress of the leader and of the majority at one point in time.
type paceSample struct {
	at                 time.Time
	committed, applied uint64
	proposedBytes      uint64
}

// observe adds a sample, and returns the rate limit for proposals in bytes per second, or 0 for no limit.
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

// appliedByMajority returns the highest log index that a majority of the voters has applied. The leader counts
// as up to date, because a separate mechanism throttles writes when the leader applies them too slowly.
// A responsive follower that has not reported an applied index yet also counts as up to date.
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

// FollowersKeepUp reports whether all responsive followers have applied nearly all entries. Work whose
// entries are small but slow to apply must check it, because followerPace limits only bytes.
func (p *Shard) FollowersKeepUp() bool {
	const entries = 64 // tolerance, because followers report progress only in heartbeat replies
	progress := p.group.Progress()
	return !slices.ContainsFunc(progress.Followers, func(f raft.Follower) bool {
		return f.Silence < applyAllowance && f.Applied+entries < progress.Committed
	})
}
