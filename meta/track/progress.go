package track

import (
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// A follower is caught up if it has applied everything that its leader had applied ops.MaxLag ago, and
// everything that the leader had applied when the follower was opened.
//
// Reports arrive at different times, so under load two indexes are never equal, and no fixed number of
// entries suits all loads. The first condition therefore measures the lag in time. The second keeps a newly
// started replica from counting as caught up merely because of that allowance. An idle shard needs no special
// rule: its leader's index does not change, and the follower must have reached it.
//
// This works with the reports of any release. If a leader also reports which followers are lagging, that
// report takes precedence, because the leader detects immediately that a follower needs a snapshot or that
// its replies are being lost.

const (
	// maxMarks limits the length of the history of a replica that reports far more often than once a second.
	maxMarks = 32
	// recheckEvery is how often a table with recent writes is evaluated again even though no report has
	// changed.
	recheckEvery = time.Second
)

// A mark records that a replica reached an index at some time between two reports.
type mark struct {
	index     int64
	after, at time.Time
}

// progress is the recent history of one replica.
type progress struct {
	marks []mark // in ascending order; only the first can be older than ops.MaxLag
	// opened is when the replica started serving, and created is when it appeared on its node. Each is zero if
	// that happened before this server became the leader.
	opened, created time.Time
	stall           stall
}

// boots detects the restarts of a node from its SYNCs. The reports alone do not show every restart, because a
// replica can be serving again before the node's first SYNC.
type boots struct {
	last int64
	// restarted is zero if the node has not restarted since this server became the leader.
	restarted time.Time
}

func (b *boots) note(now time.Time, boot int64) {
	if b.last != 0 && boot > b.last {
		b.restarted = now
	}
	b.last = max(b.last, boot)
}

// noteProgressLocked adds r to the history of its replica. old is the previous report, or nil. The caller
// must not have updated n.synced yet.
func (t *Tracker) noteProgressLocked(n *node, old, r *arion.ReplicaReport) {
	now, p := t.now(), n.progress[keyOf(r)]
	watched := !n.synced.Before(t.since)
	if p == nil {
		p = new(progress)
		n.progress[keyOf(r)] = p
	}
	if watched && old == nil {
		p.created = now
	}
	if r.StalledSec > 0 {
		p.stall.note(now, r.AppliedIndex, time.Duration(r.StalledSec)*time.Second)
	}
	switch {
	case r.State != arion.ReplicaState_SERVING:
		p.marks = nil
		return
	case old == nil || old.State != r.State || old.Group != r.Group || old.AppliedIndex > r.AppliedIndex,
		p.opened.Before(n.boots.restarted):
		if p.marks = nil; watched {
			p.opened = now
		}
	case len(p.marks) > 0 && old.AppliedIndex == r.AppliedIndex:
		return
	}
	t.moving[r.TableID] = now
	p.add(mark{r.AppliedIndex, n.synced, now})
}

func (p *progress) add(m mark) {
	for len(p.marks) > 1 && m.at.Sub(p.marks[1].at) >= ops.MaxLag {
		p.marks = slices.Delete(p.marks, 0, 1)
	}
	if len(p.marks) == maxMarks {
		p.marks = p.marks[:maxMarks-1]
	}
	p.marks = append(p.marks, m)
}

// due returns the log index that a follower must have reached by now to count as caught up. It must be called on
// the history of the shard's leader. The "opened" argument is the time at which the follower's replica was
// opened. If the history covers less time than ops.MaxLag, due returns the earliest index in the history.
func (p *progress) due(now, opened time.Time) (index int64) {
	for i, m := range p.marks {
		if i == 0 || now.Sub(m.at) >= ops.MaxLag || m.after.Before(opened) {
			index = m.index
		}
	}
	return index
}

// rate returns the number of entries per second that the replica has recently applied.
func (p *progress) rate(now time.Time) float64 {
	if len(p.marks) < 2 || now.Sub(p.marks[len(p.marks)-1].at) >= ops.MaxLag {
		return 0
	}
	first, last := p.marks[0], p.marks[len(p.marks)-1]
	if now.Sub(first.at) >= ops.MaxLag { // it may have been idle for a long time
		first.at = p.marks[1].after
	}
	return float64(last.index-first.index) / max(last.at.Sub(first.at), time.Second).Seconds()
}

// recheckLocked marks recently written tables as stale, so that their state is evaluated again. This is needed
// because a follower can come to count as lagging merely through the passage of time, without any change in the
// reports.
func (t *Tracker) recheckLocked() {
	now := t.now()
	if now.Sub(t.rechecked) < recheckEvery {
		return
	}
	t.rechecked = now
	for table, moved := range t.moving {
		t.stale[table] = true
		if now.Sub(moved) >= ops.MaxLag {
			delete(t.moving, table)
		}
	}
}

// lagLocked compares a follower with its leader, and returns nil if it has caught up.
func (t *Tracker) lagLocked(table, index int32, shard *catalog.Shard, leader, follower catalog.Replica) *ops.Lag {
	leaderNode, followerNode := t.nodes[leader.NodeID], t.nodes[follower.NodeID]
	leaderKey, followerKey := replicaKey{table, index, leader.ID}, replicaKey{table, index, follower.ID}
	now, ahead, behind := t.now(), leaderNode.progressOf(leaderKey), followerNode.progressOf(followerKey)
	led, applied := leaderNode.replicas[leaderKey], followerNode.replicas[followerKey].AppliedIndex
	told := &arion.FollowerLag{}
	if at := slices.IndexFunc(led.Lagging, func(l *arion.FollowerLag) bool { return l.ReplicaID == follower.ID }); at >= 0 {
		told = led.Lagging[at]
	}
	founding := shard.Initially(leader.ID) && shard.Initially(follower.ID) && !ahead.created.IsZero() && !behind.created.IsZero()
	restarted := followerNode.boots.restarted.After(ahead.created)
	switch {
	case told.ReplicaID != 0:
	case founding && !restarted && now.Sub(ahead.created) < ops.MaxLag: // the shard is too new to have a lag
		return nil
	case leaderNode.synced.Before(behind.opened): // the leader has not reported since the follower was opened
	case applied >= ahead.due(now, behind.opened):
		return nil
	}
	lag := &ops.Lag{
		New: !follower.Voting, Entries: max(0, led.AppliedIndex-applied), Obstacle: told.Obstacle,
		Snapshot: told.Snapshot, SentBytes: told.SentBytes, TotalBytes: told.TotalBytes, LeftSec: int64(told.LeftSec),
	}
	if gain := behind.rate(now) - ahead.rate(now); gain > 0 && !lag.Snapshot {
		lag.LeftSec = int64(float64(lag.Entries)/gain) + 1
	}
	return lag
}

// progressOf returns the history of a replica. It is empty if the replica has not been reported since the
// last call of Lead.
func (n *node) progressOf(key replicaKey) progress {
	if p := n.progress[key]; p != nil {
		return *p
	}
	return progress{}
}

// Group returns the shard's voters, so that the caller can check whether the shard would keep its quorum without
// one of them. It uses the membership that raft reports, if available, because the catalog records a membership
// change only after raft has made it.
func (v *View) Group() ops.Group {
	var g ops.Group
	for _, m := range v.Members {
		if m.Voting {
			caughtUp := slices.ContainsFunc(v.Replicas, func(r Replica) bool { return r.ID == m.ReplicaID && r.CaughtUp })
			g.Voters = append(g.Voters, ops.Voter{ID: m.ReplicaID, CaughtUp: caughtUp})
		}
	}
	for _, r := range v.Replicas {
		if len(v.Members) == 0 && r.Voting {
			g.Voters = append(g.Voters, ops.Voter{ID: r.ID, CaughtUp: r.CaughtUp})
		}
	}
	return g
}
