package core

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// paceWindow is how long a follower that is behind has to gain on its leader before it is reported.
const paceWindow = 15 * time.Second

// The reasons for which a follower cannot catch up.
const (
	obstacleSlow      = "it takes entries more slowly than they are written"
	obstacleOutgrown  = "more is written while it catches up than the leader's log can keep"
	obstacleDisk      = "the disk of the leader's log has no room for the entries that it lacks"
	obstacleSnapshots = "its snapshots keep failing"
	obstacleNoRoom    = "its disk has no room for the snapshot that it needs"
)

// Progress tells how a replica gets on with its log. Its indexes count all entries, not only commands.
type Progress struct {
	Last, Committed, Applied uint64
	// CommitStall is how long there have been uncommitted entries while the commit index stood still.
	// ApplyStall is the same for committed entries and the state machine.
	CommitStall, ApplyStall time.Duration
	// Followers are the other members, ordered by id. Only a leader has any.
	Followers []Follower
}

// Follower is what a leader knows of another member.
type Follower struct {
	ReplicaID uint64
	Voting    bool
	// Match is the index up to which it has acknowledged the log in this term, and Lag the number of
	// committed entries beyond that.
	Match, Lag uint64
	// Applied is the index that it last said it had applied, or 0 if it has not said so.
	Applied uint64
	// Behind says that it has all that was committed this long ago. It counts from the election at most.
	Behind time.Duration
	// Silence is the time since its last reply, or the longest duration if there has been none.
	Silence time.Duration
	// Snapshot is nil unless it needs a snapshot or is taking one.
	Snapshot *SnapshotProgress
	// Obstacle tells an operator why it cannot catch up, or is empty.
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

// Progress describes the replica at now. The caller has to fill in the progress of snapshots.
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

// eachFollower visits the peers of a leader, in the order of their ids.
func (c *Core) eachFollower(visit func(*peer, *tracker.Progress)) {
	c.node.WithProgress(func(id uint64, _ raft.ProgressType, known tracker.Progress) {
		if p := c.peer(id); p != nil {
			visit(p, &known)
		}
	})
}

// pace measures a follower's lag in time. The leader notes its commit index as a goal, and the next
// goal once the follower has reached it.
type pace struct {
	goal   uint64
	goalAt time.Time
	// levelAt is when the last goal that it has reached was noted. Until it has reached one, it is when
	// the first was noted.
	levelAt time.Time
	reached bool
	// lag is what it lacked at lagAt, which is zero unless it is working through a backlog.
	lag   uint64
	lagAt time.Time
}

// level notes that the follower has all that is committed.
func (p *pace) level(commit uint64, now time.Time) {
	*p = pace{goal: commit, goalAt: now, levelAt: now, reached: true}
}

// measurePace runs at each tick of a leader that is awake.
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
