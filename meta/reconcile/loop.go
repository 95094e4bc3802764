package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/track"
)

// Timing of the loop. Each constant named …Again is the minimum interval between two calls of one
// kind for the same node or shard. Every round plans a call again until its effect is visible, so
// these also set the rate of retries.
const (
	interval       = 500 * time.Millisecond // between rounds when nothing happens
	restInterval   = 5 * time.Millisecond   // between rounds when much happens: reports come in bursts
	restShare      = 3                      // and so many times as long as the last round took
	confirmEvery   = 2 * time.Second        // leaders move in bursts too, and each command costs a log entry
	positionsEvery = time.Second            // a copy of a node's directory that is older than this and one sync is recognised, also after a crash of all metas
	proposeTimeout = 5 * time.Second
	pokeTimeout    = 2 * time.Second
	pokeAgain      = 300 * time.Millisecond // a node that was called is given this long before the next call
	moveTimeout    = time.Second
	moveAgain      = 10 * time.Second // longer than a table settles: each leader is asked once
	shiftAgain     = 3 * time.Second  // a leader that is to go for good reasons
	changeTimeout  = 5 * time.Second  // of one change of a membership; it takes a round of raft and a disk write
	changeAgain    = 500 * time.Millisecond
	askTimeout     = 2 * time.Second
	askAgain       = 5 * time.Second
	learnAgain     = 100 * time.Millisecond // gossip may tell of each shard by itself
	deadFor        = 15 * time.Second       // how long a confirmed death counts; it is confirmed anew meanwhile
)

// Group is the catalog's raft group as the loop needs it.
type Group interface {
	State() *catalog.State
	Changed() <-chan struct{} // closed at the next change of the state or of leadership
	IsLeader() bool
	Leader() (replicaID, term uint64) // 0: none known
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
}

// Options of New.
type Options struct {
	Group   Group
	Tracker *track.Tracker
	Caller  peer.Caller
	Cluster string
	Metas   func() map[uint64]catalog.Meta // meta servers that are there now, by replica id
	Knobs   Knobs                          // where the catalog says nothing
	Log     *logrus.Entry
	Now     func() time.Time // running time
	Wall    func() time.Time // the time of day
	Tasks   *tasks.Board     // may be nil
}

// Loop acts on plans while this server leads.
//
// Its state belongs to the goroutine that calls Run. Background calls touch only dead, under mu,
// and the calls trackers, which have their own locks.
type Loop struct {
	o         Options
	leading   bool
	spawned   bool // the last round has made the child of a split
	cluster   clusterState
	pace      pace
	strain    strain
	creations map[int32]*creation
	dropped   map[int32]time.Time   // until when the time of dropped tables was counted
	stages    map[stageID]time.Time // since when parents are at a stage of their split
	busy      map[shardID]time.Time // since when shards take more writes than one should
	confirmed time.Time
	noted     time.Time // places of all nodes
	pokes     *calls[int64]
	poked     map[int64]uint64 // the version that each node was called for last
	moves     *calls[shardID]
	shifts    *calls[shardID]
	changes   *calls[shardID]
	asks      *calls[int64]
	learns    *calls[int64]
	claims    *calls[struct{}]
	sources   *sourceChecks
	reclaims  *calls[struct{}]
	proofs    *calls[string] // by the name of a trashed replica

	uncommitted error // of a command of the last round

	mu    sync.Mutex
	dead  map[int64]time.Time     // nodes that did not answer, and when
	since map[replicaID]time.Time // replicas that do not open, as seen by this leader
	told  map[replicaID]bool      // replicas that differ, of one goroutine
}

type replicaID struct {
	shardID
	replica int64
}

// creation is what this leader saw of a table in creation.
type creation struct {
	served time.Time // every shard has had a leader since; zero: not yet
	steps  int       // replicas at work and leaders among them, at most
	moved  time.Time // when there were more of them last
}

type shardID struct{ table, shard int32 }

// New makes a loop; Run runs it.
func New(o Options) *Loop {
	return &Loop{
		o: o, creations: map[int32]*creation{}, dropped: map[int32]time.Time{}, stages: map[stageID]time.Time{}, busy: map[shardID]time.Time{},
		pokes: newCalls[int64](pokeAgain), poked: map[int64]uint64{}, moves: newCalls[shardID](moveAgain),
		shifts: newCalls[shardID](shiftAgain), changes: newCalls[shardID](changeAgain), asks: newCalls[int64](askAgain),
		learns: newCalls[int64](learnAgain), claims: newCalls[struct{}](0), sources: newSourceChecks(),
		reclaims: newCalls[struct{}](reclaimAgain), proofs: newCalls[string](proofAgain),
		dead: map[int64]time.Time{}, since: map[replicaID]time.Time{},
	}
}

// Run works until ctx ends, then waits for the calls it made.
//
// A round starts when the catalog or the tracker changes, or after interval. The pause after it
// batches bursts of reports and limits rounds to a quarter of the elapsed time. There is none between
// the round that makes the child of a split and the one that tells its nodes: requests wait for both.
func (l *Loop) Run(ctx context.Context) {
	defer l.wait()
	task := l.o.Tasks.Task(tasks.Reconcile, "")
	for ctx.Err() == nil {
		state, tracker := l.o.Group.Changed(), l.o.Tracker.Changed()
		began := time.Now()
		l.spawned = false
		l.uncommitted = nil
		l.round(ctx)
		task.Report(l.uncommitted)
		took := time.Since(began)
		select {
		case <-ctx.Done():
		case <-state:
		case <-tracker:
		case <-time.After(interval):
		}
		if !l.spawned {
			wait.Sleep(ctx, max(restInterval, restShare*took))
		}
	}
}

func (l *Loop) wait() {
	l.pokes.wait()
	l.moves.wait()
	l.shifts.wait()
	l.changes.wait()
	l.asks.wait()
	l.learns.wait()
	l.claims.wait()
	l.sources.calls.wait()
	l.sources.cancels.wait()
	l.reclaims.wait()
}

// round plans and acts once. On becoming leader it resets its timers, since it has not watched the
// cluster in the meantime.
func (l *Loop) round(ctx context.Context) {
	stale := l.o.Tracker.TakeChanged() // before any report is read
	if !l.o.Group.IsLeader() {
		l.leading, l.cluster, l.pace, l.strain = false, clusterState{}, pace{}, strain{}
		if leader, _ := l.o.Group.Leader(); leader == 0 { // then this server's own knowledge routes clients
			l.learn(ctx, l.o.Group.State(), l.o.Now())
		}
		return
	}
	if !l.leading {
		l.leading = true
		clear(l.creations)
		clear(l.dropped)
		clear(l.stages)
		clear(l.busy)
		l.forget()
		l.o.Tracker.Lead()
	}
	now := l.o.Now()
	s := l.o.Group.State()
	l.learn(ctx, s, now)
	l.remember(s, now)
	l.rememberDropped(s, now)
	l.dropNeedlessChecks(ctx, s, now)
	in := l.input(s, now)
	l.cluster.update(s, l.o.Tracker, in, stale)
	l.watchLoad(&l.cluster, now)
	l.pace.observe(&l.cluster, l.o.Tracker.LastManualMove(), now)
	in.Paused, in.Wary, in.Review = l.pace.paused(now), l.pace.wary, l.pace.review(now)
	if in.Review {
		in.Overworked = l.strain.overworked(&l.cluster, now)
	}
	plan := l.cluster.plan(l.o.Tracker, in)
	l.pace.planned(plan.found, now)
	l.forgetStages(s)
	l.tellDiffering(plan.Differ)
	l.act(ctx, plan, s, now)
}

// input is what this leader knows by its own clock and memory.
func (l *Loop) input(s *catalog.State, now time.Time) Input {
	return Input{
		NowUnixSec: l.o.Wall().Unix(), Cluster: l.o.Cluster, Confirm: now.Sub(l.confirmed) >= confirmEvery, Metas: l.o.Metas(),
		NotePositions: now.Sub(l.noted) >= positionsEvery,
		Refused:       l.o.Tracker.Disobeyed(),
		Dropped:       func(id int32) time.Duration { return now.Sub(l.dropped[id]) },
		Stalled:       func(id int32) time.Duration { return now.Sub(l.creations[id].moved) },
		Served:        func(id int32) time.Duration { return now.Sub(l.creations[id].served) },
		Young:         l.o.Tracker.Young(), Knobs: l.o.Knobs.With(s), Dead: l.confirmedDead(now),
		Broken:  l.brokenSince(now.Add(-l.o.Knobs.With(s).RepairDelay)),
		Resting: l.shifts.idle, Verified: l.sources.verdicts(now),
		Busy: func(table, shard int32) time.Duration {
			if since := l.busy[shardID{table, shard}]; !since.IsZero() {
				return now.Sub(since)
			}
			return 0
		},
		Waited: func(table, parent int32, stage splitStage) time.Duration { return l.waited(table, parent, stage, now) },
	}
}

// act carries out a plan. Commands are proposed one at a time and block the loop; one that fails
// does not stop the rest. Calls to nodes run in the background.
func (l *Loop) act(ctx context.Context, plan Plan, s *catalog.State, now time.Time) {
	for _, c := range plan.Commands {
		switch c := c.(type) {
		case *catalog.PurgeTables:
			l.counted(c)
		case *catalog.NotePositions:
			l.noted = now
		}
		l.uncommitted = cmp.Or(l.uncommitted, l.propose(ctx, c))
	}
	l.confirm(ctx, plan.Claims, s, now)
	for _, n := range plan.Poke {
		l.poke(ctx, n, s.VersionFor(n.ID), now)
	}
	for _, m := range plan.Moves {
		l.move(ctx, m, now)
	}
	for _, c := range plan.Changes {
		l.change(ctx, c, now)
	}
	for _, n := range plan.Ask {
		l.ask(ctx, n, now)
	}
	for _, leader := range plan.Verify {
		l.verify(ctx, leader, now)
	}
	l.checkRecovered(ctx, s, now)
	l.reclaim(ctx, plan.Reclaim, now)
}

// remember tracks the progress of tables that are being created. It uses this leader's clock rather
// than the creation time in the catalog, so that clock skew between meta servers cannot get a table
// abandoned.
func (l *Loop) remember(s *catalog.State, now time.Time) {
	for _, t := range s.Tables() {
		if t.Status != catalog.StatusCreating {
			continue
		}
		c := l.creations[t.ID]
		if c == nil {
			c = &creation{moved: now}
			l.creations[t.ID] = c
		}
		if steps := progress(t, l.o.Tracker); steps > c.steps {
			c.steps, c.moved = steps, now
		}
		if c.served.IsZero() && serving(s, t, l.o.Tracker) {
			c.served = now
		}
	}
	for id := range l.creations {
		if t := s.Table(id); t == nil || t.Status != catalog.StatusCreating {
			delete(l.creations, id)
		}
	}
}

// propose commits c and only logs a failure. If the command is still needed, a later round derives
// it again from the state.
func (l *Loop) propose(ctx context.Context, c catalog.Command) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	r, err := l.o.Group.Propose(ctx, c)
	switch {
	case err != nil:
		l.o.Log.WithError(err).Debug("catalog command was not committed; it will be planned again")
	case r.Code != fault.OK:
		l.o.Log.WithFields(logrus.Fields{"code": r.Code.String(), "hint": r.Hint}).Debug("catalog command rejected")
	default:
		if _, child := c.(*catalog.SpawnChild); child { // only act proposes it, on the goroutine of Run
			l.spawned = true
		}
		l.tell(c, r)
	}
	return err
}

// tell logs what an operator wants to find later.
func (l *Loop) tell(c catalog.Command, r catalog.Result) {
	switch c := c.(type) {
	case *catalog.TableReady:
		l.o.Log.WithField("table", c.TableID).Info("table is available")
	case *catalog.AbandonTable:
		l.o.Log.WithField("table",
			c.TableID).Warn("timed out creating a table, so it was removed; run doctor, then create the table again")
	case *catalog.PurgeTables:
		if r.Value > 0 {
			l.o.Log.WithField("tables", r.Value).Info("dropped tables purged")
		}
	case *catalog.AddReplica:
		l.o.Log.WithFields(logrus.Fields{"table": c.TableID, "shard": c.Shard, "to": nodeText(c.NodeID), "replaces": c.Replaces, "why": c.Why.String()}).
			Info("replica is being added")
	case *catalog.AdoptReplica:
		l.o.Log.WithFields(logrus.Fields{"table": c.TableID, "shard": c.Shard, "replica": c.ReplicaID, "on": nodeText(c.NodeID)}).
			Warn("a running replica was missing from the catalog, and has been added")
	case *catalog.PromoteReplica:
		l.o.Log.WithFields(logrus.Fields{"table": c.TableID, "shard": c.Shard,
			"replica": c.ReplicaID}).Info("new replica promoted to voter")
	case *catalog.RemoveReplica:
		l.o.Log.WithFields(logrus.Fields{"table": c.TableID, "shard": c.Shard, "replica": c.ReplicaID}).Info("replica removed")
	case *catalog.NoteAway:
		l.tellAway(c)
	case *catalog.SplitShard, *catalog.CutShard, *catalog.RetryCut, *catalog.SpawnChild, *catalog.ChildReady:
		l.tellSplit(c, r)
	}
}

// tellDiffering logs each replica that is found to differ once.
func (l *Loop) tellDiffering(found []replicaID) {
	told := map[replicaID]bool{}
	for _, r := range found {
		told[r] = true
		if !l.told[r] {
			l.o.Log.WithFields(logrus.Fields{"table": r.table, "shard": r.shard, "replica": r.replica}).
				Error("replica does not hold the same records as the others; it will be replaced if a majority of the " +
					"replicas agree with each other")
		}
	}
	l.told = told
}

// poke asks a node to sync now. It may fail: the node syncs by itself every second.
func (l *Loop) poke(ctx context.Context, n *catalog.Node, version uint64, now time.Time) {
	if l.poked[n.ID] < version { // there is more to know since: it need not wait for that
		l.poked[n.ID] = version
		l.pokes.forget(n.ID)
	}
	l.pokes.start(ctx, n.ID, now, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, pokeTimeout)
		defer cancel()
		l.succeeded(n, "poke", peer.Poke(ctx, l.o.Caller, n.RPCAddress, &arion.PokeRequest{Version: int64(version)}))
	})
}

// move asks for a transfer of leadership. It may fail: the leader then stays where it is.
func (l *Loop) move(ctx context.Context, m Move, now time.Time) {
	calls := l.moves
	if m.Soon {
		calls = l.shifts
	}
	calls.start(ctx, shardID{m.TableID, m.Shard}, now, func(ctx context.Context) {
		l.changeMember(ctx, m.From, moveTimeout, &arion.ChangeMemberRequest{
			TableID: m.TableID, Shard: m.Shard, Op: arion.MemberOp_TRANSFER_LEADER,
			ReplicaID: m.To.ID, NodeID: m.To.NodeID, Group: m.Group,
		})
	})
}

// changeMember sends a change of members or of the leader to n, and reports whether it was made.
// Without an answer it may have been; the next reports tell.
func (l *Loop) changeMember(ctx context.Context, n *catalog.Node, timeout time.Duration, q *arion.ChangeMemberRequest) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return l.succeeded(n, fmt.Sprintf("%s in %d.%d", q.Op, q.TableID, q.Shard), peer.ChangeMember(ctx, l.o.Caller, n.RPCAddress, q))
}

// succeeded logs the error of a call to n, if there is one.
func (l *Loop) succeeded(n *catalog.Node, call string, err error) bool {
	if err != nil && !errors.Is(err, context.Canceled) {
		l.o.Log.WithError(err).WithFields(logrus.Fields{"node": n.RPCAddress,
			"call": call}).Debug("call failed; it will be planned again in the next round")
	}
	return err == nil
}
