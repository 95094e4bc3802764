package core

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// paceWindow is the period within which a lagging follower must reduce its lag, or it is reported as too
// slow.
const paceWindow = 15 * time.Second

// Reasons why a follower cannot catch up.
const (
	obstacleSlow      = "it replicates entries more slowly than they are written"
	obstacleOutgrown  = "more data is written while it catches up than the leader's log can retain"
	obstacleDisk      = "the leader's log disk has no room to retain the entries that it still needs"
	obstacleSnapshots = "snapshot transfers to it keep failing"
	obstacleNoRoom    = "its disk has no room for the snapshot that it needs"
)

// Progress describes a replica's positions in its log. The indexes count all entries, not only commands.
type Progress struct {
	Last, Committed, Applied uint64
	// CommitStall is how long the commit index has not advanced despite uncommitted entries. ApplyStall is how
	// long the applied index has not advanced despite committed entries.
	CommitStall, ApplyStall time.Duration
	// Followers lists the other members, ordered by id. It is empty unless the replica is the leader.
	Followers []Follower
}

// Follower is a leader's view of another member.
type Follower struct {
	ReplicaID uint64
	Voting    bool
	// Match is the highest index that the follower has acknowledged in this term. Lag is the number of
	// committed entries after Match.
	Match, Lag uint64
	// Applied is the applied index that the follower last reported, or 0 if it has not reported one.
	Applied uint64
	// Behind is the lag in time: the follower has all entries that were committed this long ago. It never
	// exceeds the time since the election.
	Behind time.Duration
	// Silence is the time since the follower's last reply, or the maximum duration if it has never replied.
	Silence time.Duration
	// Snapshot is nil unless the follower needs a snapshot or is receiving one.
	Snapshot *SnapshotProgress
	// Obstacle explains to an operator why the follower cannot catch up. It is empty if there is no problem.
	Obstacle string
}

// SnapshotProgress describes the transfer of a snapshot. It is zero until the transfer begins.
type SnapshotProgress struct {
	SentBytes, TotalBytes uint64
	Elapsed               time.Duration
}

// Left estimates the remaining time from the rate so far. It returns false while nothing has been sent.
func (s SnapshotProgress) Left() (time.Duration, bool) {
	if s.SentBytes == 0 {
		return 0, false
	}
	return time.Duration(float64(s.Elapsed) * float64(s.TotalBytes-min(s.SentBytes, s.TotalBytes)) / float64(s.SentBytes)), true
}

// Progress returns the replica's progress at time now. The caller must fill in the progress of snapshot
// transfers.
func (c *Core) Progress(now time.Time) Progress {
	out := Progress{
		Last: c.log.last, Committed: c.state.Commit, Applied: c.applied.Index,
		CommitStall: c.ticks(c.commitStall.ticksAt(c.state.Commit)), ApplyStall: c.ticks(c.applyStall.ticksAt(c.applied.Index)),
	}
	if c.leads() {
		c.eachFollower(func(p *peer, known *tracker.Progress) {
			out.Followers = append(out.Followers, c.describe(now, p, known))
		})
	}
	return out
}

func (c *Core) describe(now time.Time, p *peer, known *tracker.Progress) Follower {
	f := Follower{ReplicaID: p.id, Voting: !known.IsLearner, Match: known.Match, Applied: p.applied}
	f.Silence, _ = c.Silence(now, p.id)
	if f.Lag = c.state.Commit - min(f.Match, c.state.Commit); f.Lag > 0 && !p.pace.levelAt.IsZero() {
		f.Behind = now.Sub(p.pace.levelAt)
	}
	if known.State == tracker.StateSnapshot {
		f.Snapshot = new(SnapshotProgress)
	}
	if f.Silence < backlogSilence {
		f.Obstacle = p.obstacle
	}
	return f
}

// eachFollower calls visit for each of the leader's peers, ordered by id.
func (c *Core) eachFollower(visit func(*peer, *tracker.Progress)) {
	c.node.WithProgress(func(id uint64, _ raft.ProgressType, known tracker.Progress) {
		if p := c.peer(id); p != nil {
			visit(p, &known)
		}
	})
}

// pace measures a follower's lag in time. The leader records its commit index as a goal, and sets a new goal
// whenever the follower reaches the current one.
type pace struct {
	goal   uint64
	goalAt time.Time
	// levelAt is when the most recently reached goal was set. If the follower has not reached any goal yet, it
	// is when the first goal was set.
	levelAt time.Time
	reached bool
	// lag is the number of entries that the follower was missing at lagAt. lagAt is zero unless the follower is
	// working through a backlog.
	lag   uint64
	lagAt time.Time
}

// level records that the follower has all committed entries.
func (p *pace) level(commit uint64, now time.Time) {
	*p = pace{goal: commit, goalAt: now, levelAt: now, reached: true}
}

// measurePace updates a follower's lag, and flags the follower if it is not catching up. It runs at each tick
// of a leader that is awake.
func (c *Core) measurePace(p *peer, known *tracker.Progress) {
	now, commit, m := c.now.Time, c.state.Commit, &p.pace
	switch {
	case known.Match >= commit:
		m.level(commit, now)
	case m.goalAt.IsZero():
		m.goal, m.goalAt, m.levelAt = commit, now, now
	case known.Match >= m.goal:
		m.goal, m.goalAt, m.levelAt, m.reached = commit, now, m.goalAt, true
	}
	switch lag := commit - min(known.Match, commit); {
	case m.reached && now.Sub(m.levelAt) <= c.ticks(c.stallTicks()):
		m.lagAt, p.obstacle = time.Time{}, ""
	case known.State == tracker.StateSnapshot || !c.heardLately(p):
		m.lagAt = time.Time{}
	case m.lagAt.IsZero():
		m.lag, m.lagAt = lag, now
	case now.Sub(m.lagAt) >= paceWindow:
		if p.obstacle = ""; lag >= m.lag {
			p.obstacle = obstacleSlow
		}
		m.lag, m.lagAt = lag, now
	}
}

// heardLately reports whether a follower has replied within an election timeout.
func (c *Core) heardLately(p *peer) bool {
	return p.heard.After(c.now.Time.Add(-c.ticks(c.cfg.ElectionTicks)))
}
