package reconcile

import (
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

const (
	// maxCuts limits concurrent splits across all tables. Each makes the child's records
	// unavailable until it has elected a leader, and opens a database on each of its nodes.
	maxCuts = 4
	// wholeWait is how long a shard waits for its missing replicas before it splits without them. Their part of the child is then
	// copied to them.
	wholeWait = 30 * time.Second
	// baseWait is how long to wait for the remaining bases if a majority has one, counted from when
	// the leader is seen to have applied the split. It is short because the child's records are
	// unavailable meanwhile.
	baseWait = 1500 * time.Millisecond
	// retryWait is how long to wait for a majority of bases before starting a new attempt.
	retryWait = 10 * time.Second
)

// splitStage identifies a waiting period within a split. A change of any field starts a new timer;
// see Loop.waited.
type splitStage struct {
	at      uint32
	attempt int32
	applied bool // by the leader
}

type stageID struct {
	shardID
	splitStage
}

// waited is how long this leader has seen a shard at a stage. The first question begins it.
func (l *Loop) waited(table, shard int32, stage splitStage, now time.Time) time.Duration {
	id := stageID{shardID{table, shard}, stage}
	since, seen := l.stages[id]
	if !seen {
		l.stages[id], since = now, now
	}
	return now.Sub(since)
}

// forgetStages drops what is over.
func (l *Loop) forgetStages(s *catalog.State) {
	for id := range l.stages {
		if p := s.Shard(id.table, id.shard); p == nil || p.SplitAt != id.at || p.Attempt != id.attempt {
			delete(l.stages, id)
		}
	}
}

func (l *Loop) tellSplit(c catalog.Command, r catalog.Result) {
	at := func(table, shard int32) *logrus.Entry {
		return l.o.Log.WithFields(logrus.Fields{"table": table, "shard": shard})
	}
	switch c := c.(type) {
	case *catalog.SplitShard:
		at(c.TableID, c.Shard).WithFields(logrus.Fields{"at_slot": r.Value, "why": c.Why}).Info("shard is too large or too busy, and will be split")
	case *catalog.CutShard:
		at(c.TableID, c.Shard).Info("starting to split a shard")
	case *catalog.RetryCut:
		at(c.TableID, c.Shard).WithField("attempt",
			c.Attempt).Warn("too few replicas could create the checkpoint for a split; retrying")
	case *catalog.SpawnChild:
		at(c.TableID, c.Shard).WithFields(logrus.Fields{"child": r.Value,
			"replicas": len(c.Replicas)}).Info("shard has split; starting its child shard")
	case *catalog.ChildReady:
		at(c.TableID, c.Shard).Info("child shard of a split is now serving")
	}
}

// split plans the next step of every split; catalog/split_commands.go describes the steps. It also
// requests a split for a shard that has outgrown its limits, but only if its table has no other
// split pending.
func (p *Plan) split(s *catalog.State, tables []*catalog.Table, v View, in Input) {
	cuts := 0
	for _, t := range tables {
		cuts += cutting(t)
	}
	if s.Settings.Level <= catalog.LevelFreezed || in.Young {
		cuts = maxCuts // none begins, those under way go on
	}
	for _, t := range tables {
		if t.Status != catalog.StatusAvailable {
			continue
		}
		splitting := t.Splitting()
		for i := range t.Shards {
			switch shard := &t.Shards[i]; {
			case shard.Cut():
				p.goOnSplitting(t, int32(i), v, in)
			case cuts >= maxCuts:
			case shard.SplitAt != 0 && cuttable(t, int32(i), v, in):
				p.command(&catalog.CutShard{TableID: t.ID, Shard: int32(i)})
				cuts++
			case !splitting:
				if at, why := outgrown(t, int32(i), v.Shard(t, int32(i)), in); why != "" {
					p.command(&catalog.SplitShard{TableID: t.ID, Shard: int32(i), At: int32(at), Why: why})
					cuts++
				}
			}
		}
	}
}

func cutting(t *catalog.Table) int {
	n := 0
	for i := range t.Shards {
		if t.Shards[i].Cut() {
			n++
		}
	}
	return n
}

// cuttable reports whether a requested split may begin. It needs a leader, a stable membership and
// all replicas working; after wholeWait a majority is enough.
func cuttable(t *catalog.Table, shard int32, v View, in Input) bool {
	w := v.Shard(t, shard)
	if !w.LeaderUp || t.Shards[shard].Changing() {
		return false
	}
	follow := 0
	for _, r := range w.Replicas {
		if r.CaughtUp {
			follow++
		}
	}
	waited := in.Waited(t.ID, shard, splitStage{at: t.Shards[shard].SplitAt}) >= wholeWait
	return follow == len(w.Replicas) && follow >= int(t.ReplicaCount) || waited && 2*follow > len(w.Replicas)
}

// goOnSplitting advances a split after CutShard. The child is spawned as soon as all voters have a
// base, or after baseWait if a majority has. Without a majority, the cut is repeated after
// retryWait.
func (p *Plan) goOnSplitting(t *catalog.Table, shard int32, v View, in Input) {
	parent := &t.Shards[shard]
	if parent.Child != 0 {
		if v.Shard(t, parent.Child).LeaderUp {
			p.command(&catalog.ChildReady{TableID: t.ID, Shard: shard})
		}
		return
	}
	w := v.Shard(t, shard)
	if !leaderHasSplit(parent, w) {
		return // ordered with the assignments
	}
	voters, bases := 0, []int64(nil)
	for _, r := range w.Replicas {
		if !r.Settled() {
			continue
		}
		voters++
		switch {
		case !hasBase(parent, r):
		case r.ID == w.Leader.ID: // the first member leads the child, and requests wait for it there
			bases = slices.Insert(bases, 0, r.ID)
		default:
			bases = append(bases, r.ID)
		}
	}
	waited := in.Waited(t.ID, shard, splitStage{parent.SplitAt, parent.Attempt, true})
	switch enough := 2*len(bases) > voters; {
	case len(bases) == voters, enough && waited >= baseWait:
		p.command(&catalog.SpawnChild{TableID: t.ID, Shard: shard, Attempt: parent.Attempt, Replicas: bases})
	case !enough && waited >= retryWait:
		p.command(&catalog.RetryCut{TableID: t.ID, Shard: shard, Attempt: parent.Attempt})
	}
}

// leaderHasSplit reports whether the parent's leader has applied the split entry. The child must
// not start earlier, or that leader could serve lease reads of keys that the child has already
// overwritten.
func leaderHasSplit(parent *catalog.Shard, w track.View) bool {
	for _, r := range w.Replicas {
		if r.ID == w.Leader.ID {
			return w.LeaderUp && hasSplit(parent, r)
		}
	}
	return false
}

// hasSplit reports whether r has applied the split entry of the current attempt.
func hasSplit(parent *catalog.Shard, r track.Replica) bool {
	return r.EndSlot == parent.SplitAt && r.SplitAttempt == parent.Attempt
}

// hasBase reports whether a replica of the child could start on r's node now. A base on a node that
// is down would not help the child to elect a leader.
func hasBase(parent *catalog.Shard, r track.Replica) bool {
	return hasSplit(parent, r) && r.BaseReady && r.NodeUp && r.State == arion.ReplicaState_SERVING
}

// held reports whether a split has frozen the shard's membership. From the cut until the child
// serves, the parent's replicas hold the child's initial data and must not be removed.
func (q *shardView) held() bool { return q.p.Cut() }

// orderSplit adds to an assignment what a node has to know about the slots and splits of the shard.
func orderSplit(a *arion.ReplicaAssignment, t *catalog.Table, nodeID int64) {
	p := &t.Shards[a.Shard]
	a.FirstSlot, a.MadeEnd, a.EndSlot = int32(p.Slots.From), int32(p.MadeEnd), int32(p.Slots.To)
	a.KeepBelow = a.EndSlot
	switch {
	case p.Child != 0:
		a.KeepBelow = int32(t.Shards[p.Child].Slots.To) // the child may need another base yet
		a.SplitAt, a.SplitAttempt = int32(p.SplitAt), p.Attempt
	case p.Cut():
		a.SplitAt, a.SplitAttempt = int32(p.SplitAt), p.Attempt
	case p.Slots.To < p.MadeEnd:
		a.SplitAt, a.SplitAttempt = int32(p.Slots.To), 1 // a group formed anew may have lost the entry
	}
	if p.Base == 0 {
		return
	}
	a.Base = &arion.SplitBase{Parent: p.Parent, Attempt: p.Base}
	if r, ok := t.Shards[p.Parent].On(nodeID); ok {
		a.Base.ParentReplicaID, a.Base.ParentGroup = r.ID, t.Shards[p.Parent].Group
	}
}

// SplitTrouble says what a shard that has not split yet waits for; "" if its turn just has not come.
func SplitTrouble(t *catalog.Table, shard int32, v View) string {
	w := v.Shard(t, shard)
	switch {
	case !w.LeaderUp:
		return "it has no leader"
	case t.Shards[shard].Changing():
		return "its membership is changing"
	}
	for _, r := range w.Replicas {
		if !r.CaughtUp {
			return "a replica is down or has not caught up"
		}
	}
	return ""
}

// Unserved describes the slots that a shard has given up in a split for which no child can be made; ""
// if there are none. The usual pause of a split does not count. A child that exists and has no leader
// is reported like any such shard.
func Unserved(parent *catalog.Shard, w track.View) string {
	if !parent.Cut() || parent.Child != 0 {
		return ""
	}
	voters, bases, failed := 0, 0, 0
	for _, r := range w.Replicas {
		if !r.Settled() {
			continue
		}
		voters++
		switch {
		case hasBase(parent, r):
			bases++
		case hasSplit(parent, r), !r.NodeUp:
			failed++
		}
	}
	if parent.Attempt <= 1 && (2*failed < voters || !leaderHasSplit(parent, w)) {
		return ""
	}
	return fmt.Sprintf(
		"no shard serves slots %v: %d of %d replicas have created the checkpoint for the new shard, in attempt %d",
		key.Slots{From: parent.SplitAt, To: parent.Slots.To}, bases, voters, parent.Attempt)
}
