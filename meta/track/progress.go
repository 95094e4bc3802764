package track

import (
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// A follower is caught up if it has applied what its leader had applied ops.MaxLag ago, and what the leader
// had applied when the follower was opened.
//
// Reports come at different moments, so under load two indexes are never equal, and no number of entries
// is right for all loads. The first condition therefore measures the lag in time. The second keeps a
// replica that has just been started from living on that allowance. An idle shard needs no special rule:
// its leader's index stands still, and the follower must have reached it.
//
// All of that works with the reports of any release. A leader that also lists the followers which it
// cannot count on overrules it: it knows at once that one needs a snapshot, or that its replies get lost.

const (
	// maxMarks bounds the history of a replica that reports far more often than once a second.
	maxMarks = 32
	// recheckEvery is how often time alone counts as news of a table in which a replica has moved on.
	recheckEvery = time.Second
)

// mark says that a replica got to an index at some time between two reports.
type mark struct {
	index     int64
	after, at time.Time
}

// progress is the recent history of one replica.
type progress struct {
	marks []mark // ascending; only the first is older than ops.MaxLag
	// opened is when it began to serve, and created when it appeared on its node. Each is zero if that
	// was before this server began to lead.
	opened, created time.Time
	stall           stall
}

// noteProgressLocked adds r to the history of its replica. old is the report before it, or nil. The
// caller must not have updated n.synced yet.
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
	case old == nil || old.State != r.State || old.Group != r.Group || old.AppliedIndex > r.AppliedIndex:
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

// due returns the index of this leader that a follower must have reached by now, if it was opened at
// the given time. Of a leader whose history is shorter than ops.MaxLag, that is the first index known.
func (p *progress) due(now, opened time.Time) (index int64) {
	for i, m := range p.marks {
		if i == 0 || now.Sub(m.at) >= ops.MaxLag || m.after.Before(opened) {
			index = m.index
		}
	}
	return index
}

// rate returns the entries that the replica has lately applied in a second.
func (p *progress) rate(now time.Time) float64 {
	if len(p.marks) < 2 || now.Sub(p.marks[len(p.marks)-1].at) >= ops.MaxLag {
		return 0
	}
	first, last := p.marks[0], p.marks[len(p.marks)-1]
	if now.Sub(first.at) >= ops.MaxLag { // it may have stood still for long
		first.at = p.marks[1].after
	}
	return float64(last.index-first.index) / max(last.at.Sub(first.at), time.Second).Seconds()
}

// recheckLocked marks the tables in which a follower may have fallen behind without any report changing.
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
	switch {
	case told.ReplicaID != 0:
	case founding && now.Sub(ahead.created) < ops.MaxLag: // the shard is too new for anything to be due
		return nil
	case leaderNode.synced.Before(behind.opened): // it is not known yet what the follower has missed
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

// progressOf returns the history of a replica, which is empty if it has not been reported since Lead.
func (n *node) progressOf(key replicaKey) progress {
	if p := n.progress[key]; p != nil {
		return *p
	}
	return progress{}
}

// Group returns the voters of the shard, to ask whether one can be spared. They are raft's if those are
// known, since the catalog learns of a change later.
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
