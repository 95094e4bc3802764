package reconcile

import (
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// View is what a plan asks about the present. track.Tracker is one.
type View interface {
	Alive(nodeID int64) bool
	KnownVersion(nodeID int64) uint64
	Position(nodeID int64) identity.Position // how far it had come when it was heard of last
	Shard(t *catalog.Table, index int32) track.View
	Disk(nodeID int64) arion.DiskStat
	Usage(nodeID int64) track.Usage
	Network(s *catalog.State) *track.Network
}

// abandonAfter is how long a table may be in creation without progress, as seen by one meta leader, before it is given up.
// Long enough for a node to restart meanwhile. Many shards on busy machines take longer altogether.
const abandonAfter = 60 * time.Second

// settleAfter bounds the wait for the leaders of a new table to go where they are wanted. A transfer that has not happened
// within two elections is not under way any more, so nothing moves under the first clients.
const settleAfter = 1500 * time.Millisecond

// maxMoves leaders are asked to move per round.
const maxMoves = 256

// maxConfirmed leaders go into one command; the rest follow with the next.
const maxConfirmed = 4096

// Plan is what should happen next.
type Plan struct {
	Commands []catalog.Command
	Claims   []catalog.LeaderEvent // newer terms than the catalog has, to be recorded if the leaders themselves agree
	Poke     []*catalog.Node       // live nodes that have not heard of a change that concerns them
	Moves    []Move                // of leaders
	Changes  []Change              // of memberships
	Ask      []*catalog.Node       // whose death has to be confirmed
	Verify   []source              // leaders that have to read all their data before a failed replica is removed
	Reclaim  map[int64]int64       // by node: the room, in bytes, that its trash is to make for a repair
	Differ   []replicaID           // replicas that do not hold the same records as the others

	found finding // of balancing
}

// Move asks the node of a shard's leader to hand over to another replica.
type Move struct {
	TableID, Shard int32
	Group          int64
	From           *catalog.Node
	To             catalog.Replica
	Soon           bool // to be asked again soon if it does not happen
}

// Input of a plan besides the catalog and the view.
type Input struct {
	NowUnixSec    int64                             // the time of day
	Refused       bool                              // a replica server does not obey this catalog
	Dropped       func(tableID int32) time.Duration // running time of a dropped table that was not counted yet
	Cluster       string                            // name to record if there is none
	Confirm       bool                              // leaders may be recorded now
	NotePositions bool                              // those of all nodes may be recorded now
	Stalled       func(tableID int32) time.Duration // how long it has seen no further replica of it come to work
	Metas         map[uint64]catalog.Meta           // meta servers heard of, by replica id
	Served        func(tableID int32) time.Duration // how long all shards of a table in creation have had leaders

	Young   bool                                         // this leader has not had time to hear from all nodes
	Paused  bool                                         // balancing has to wait; see pace
	Wary    bool                                         // it only reports an imbalance
	Review  bool                                         // it is time to look at the load of all shards
	Knobs   Knobs                                        // in force
	Dead    map[int64]bool                               // nodes whose death was confirmed a moment ago
	Broken  func(table, index int32, replica int64) bool // it has failed for longer than the repair delay
	Resting func() bool                                  // no leader is on its way

	// Verified says whether the leaders that were lately asked could read all their data.
	Verified map[source]bool
	// Busy is how long a shard has taken more writes than one should; nil = none has.
	Busy func(table, shard int32) time.Duration
	// Overworked are the shards that are too much for their nodes.
	Overworked map[shardID]bool
	// Waited is how long this leader has seen a parent at a stage of its split.
	Waited func(table, parent int32, stage splitStage) time.Duration
}

// plan decides what should happen next. The cluster state must be updated before each call.
func (cluster *clusterState) plan(v View, in Input) Plan {
	s := cluster.state
	var p Plan
	if s.Settings.ClusterName == "" && in.Cluster != "" {
		p.Commands = append(p.Commands, &catalog.NameCluster{Name: in.Cluster})
	}
	for _, id := range slices.Sorted(maps.Keys(in.Metas)) {
		if m := s.Meta(id); m.NodeID == 0 || m.Address == "" {
			p.Commands = append(p.Commands, &catalog.RecordMeta{ReplicaID: id, NodeID: in.Metas[id].NodeID, Address: in.Metas[id].Address})
		}
	}
	for _, t := range s.Tables() {
		switch t.Status {
		case catalog.StatusCreating, catalog.StatusRecalling:
			p.ready(s, t, v, in)
		}
	}
	p.countDown(s, v, in)
	if in.Confirm {
		p.confirm(cluster)
	}
	p.places(s, v, in)
	p.split(s, cluster.splitting, v, in)
	p.arrange(cluster, in)
	p.poke(s, v)
	return p
}

// ready makes a table that is being created or recalled available once all its shards serve. A new
// table first gets up to settleAfter to spread its leaders. A stalled creation is abandoned; a
// recall or a restore never is.
func (p *Plan) ready(s *catalog.State, t *catalog.Table, v View, in Input) {
	creating := t.Status == catalog.StatusCreating
	switch {
	case serving(s, t, v):
		moves := misplaced(s, t, v)
		if creating && len(moves) > 0 && in.Served(t.ID) < settleAfter {
			p.Moves = append(p.Moves, moves...)
			return
		}
		p.Commands = append(p.Commands, &catalog.TableReady{TableID: t.ID})
	case creating && in.Stalled(t.ID) > abandonAfter && t.Envs[setting.RestoredFrom] == "": // a backup may take its time
		p.Commands = append(p.Commands, &catalog.AbandonTable{TableID: t.ID})
	}
}

// misplaced lists the leaders of a new table that are not where placement wants them. Raft elects whoever asks first, often
// the same node for many shards; before anybody uses the table, evening that out costs nothing.
func misplaced(s *catalog.State, t *catalog.Table, v View) []Move {
	var out []Move
	for i := range t.Shards {
		w, wanted := v.Shard(t, int32(i)), t.Shards[i].Replicas[0]
		from := s.Node(w.Leader.NodeID)
		if w.Leader.ID == wanted.ID || from == nil || !slices.Contains(w.Followers, wanted) {
			continue
		}
		if len(out) < maxMoves {
			out = append(out, Move{TableID: t.ID, Shard: int32(i), Group: t.Shards[i].Group, From: from, To: wanted})
		}
	}
	return out
}

// serving reports whether every shard has a leader at work, on a node that knows the
// table as it is now: one that takes it for dropped turns clients away.
func serving(s *catalog.State, t *catalog.Table, v View) bool {
	for i := range t.Shards {
		w := v.Shard(t, int32(i))
		if !w.LeaderUp || !Knows(s, v, w.Leader.NodeID, t) {
			return false
		}
	}
	return true
}

// progress returns a score that grows as a new table comes up: one point per serving follower and
// two per leader. A creation counts as stalled while the score does not rise.
func progress(t *catalog.Table, v View) int {
	steps := 0
	for i := range t.Shards {
		w := v.Shard(t, int32(i))
		if steps += len(w.Followers); w.LeaderUp {
			steps += 2
		}
	}
	return steps
}

// confirm finds terms that are newer than the recorded ones. They are recorded, so that what routing shows never goes back,
// not even over a restart of all metas.
func (p *Plan) confirm(cluster *clusterState) {
	for _, q := range cluster.active {
		if q.LeaderUp && q.unconfirmed() && len(p.Claims) < maxConfirmed {
			p.Claims = append(p.Claims, catalog.LeaderEvent{TableID: q.table.ID, Shard: q.index, Term: q.Term, ReplicaID: q.Leader.ID})
		}
	}
}

// unconfirmed reports whether the catalog lacks the shard's current leader: a newer term was
// reported, or a recovery has kept the term and cleared the leader.
func (q *shardView) unconfirmed() bool { return q.Term > q.p.Term || q.p.Leader == 0 && q.p.Term > 0 }

// places records how far nodes have come, so that an older copy of a node's directory is recognised: now and then those of all
// nodes, in one command, and that of a node that fell silent at once.
func (p *Plan) places(s *catalog.State, v View, in Input) {
	heard := map[int64]identity.Position{}
	for _, n := range s.Nodes() {
		at := v.Position(n.ID)
		if at.Life == n.Position.Life && at.Log > n.Position.Log && (in.NotePositions || !v.Alive(n.ID)) {
			heard[n.ID] = at
		}
	}
	if len(heard) > 0 {
		p.command(&catalog.NotePositions{Positions: heard})
	}
}

// poke selects the live nodes that have assignments to fetch. They would do so with their next
// SYNC, but clients may be waiting for the change.
func (p *Plan) poke(s *catalog.State, v View) {
	for _, n := range s.Nodes() {
		if n.State != catalog.NodeReplaced && v.KnownVersion(n.ID) < s.VersionFor(n.ID) && v.Alive(n.ID) {
			p.Poke = append(p.Poke, n)
		}
	}
}
