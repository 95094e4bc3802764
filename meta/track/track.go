// Package track holds the observed state of the cluster: which nodes are alive, and what each last
// reported about its replicas. Nothing here is replicated or stored; a new meta leader collects it
// again.
//
// Information arrives in three ways:
//   - Synced takes the SYNC request that each replica server sends to the meta leader.
//   - Told takes the answer to a status request made by the reconciler.
//   - Member and Heard take gossip. It counts towards liveness, but what it says about replicas is
//     only a reason to ask the node.
//
// Shard joins these reports with the catalog into a View, which is used for routing and planning.
// Only replicas that the catalog places on the reporting node count, and the highest term decides
// who leads. A dead leader thus remains View.Leader, with LeaderUp false, until a successor is
// reported. Whether a follower has caught up is decided in progress.go, for all who ask.
package track

import (
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/notify"
	"github.com/arionkv/arion/ops"
)

// maxNodes bounds what strangers on the gossip network can make us remember. Twice the nodes that a catalog holds.
const maxNodes = 2 * catalog.MaxNodes

// hungFactor is the multiple of suspectAfter for which gossip alone keeps a node alive. Beyond it,
// a node that gossips but sends no SYNC is considered hung.
const hungFactor = 6

// Tracker is safe for concurrent use.
type Tracker struct {
	suspectAfter time.Duration
	now          func() time.Time
	changed      notify.Signal

	mu    sync.Mutex
	since time.Time // this server judges nodes by their syncs only from here on
	nodes map[int64]*node
	stale map[int32]bool // tables with news since TakeChanged

	moving    map[int32]time.Time // tables in which a replica has lately got further, and when
	rechecked time.Time           // when those were last marked as stale

	refused    map[string]Refusal   // by rpc address
	wrongCerts map[string]wrongCert // likewise
	tables     int32                // highest table id that any node has reported
	manual     time.Time            // when an operator last moved a leader or a replica

	network *Network  // the last verdict
	judged  time.Time // when it was made
}

// Refusal is a node that was turned away since this server leads.
type Refusal struct {
	Node     *arion.NodeEndpoint
	Replicas int
	Why      string
	Blocks   bool // no table may be made while it holds tables that the catalog may lack
}

// node is what is known about one replica server. It is guarded by Tracker.mu. Stored reports are
// replaced but never modified, so they can be handed out and read without the lock.
type node struct {
	gossip   liveness
	boot     int64
	synced   time.Time // monotonic; zero: never
	heard    time.Time // the same, of syncs that were refused, too
	refused  bool      // the last sync was
	version  int64     // of the desired state that it applied
	place    identity.Position
	disk     arion.DiskStat
	usage    arion.NodeUsage
	strained time.Time // since when it has been short of processors
	links    []*arion.PeerLink
	rumoured bool      // gossip has news of its replicas
	asked    time.Time // when it last answered for its replicas, or was given up
	reportID int64     // of the SYNC whose reports replicas has; 0: of none, so the next must be complete
	doubted  bool      // since its last SYNC, gossip has said that the process has ended
	replicas map[replicaKey]*arion.ReplicaReport
	progress map[replicaKey]*progress
	boots    boots
}

type liveness uint8

const (
	unheard liveness = iota
	alive
	dead
)

type replicaKey struct {
	table, shard int32
	replica      int64
}

// New makes a tracker that suspects a node after this long without a sync.
func New(suspectAfter time.Duration, now func() time.Time) *Tracker {
	return &Tracker{suspectAfter: suspectAfter, now: now, since: now(), nodes: map[int64]*node{}, stale: map[int32]bool{}, refused: map[string]Refusal{},
		wrongCerts: map[string]wrongCert{}, moving: map[int32]time.Time{}, network: new(Network)}
}

// Changed returns a channel that is closed at the next news. A SYNC that repeats the last one is none.
func (t *Tracker) Changed() <-chan struct{} { return t.changed.Wait() }

// Lead resets the tracker when this server becomes leader or its catalog is replaced. Nodes sync
// only with the leader, so their earlier silence is not held against them. Each node will be
// queried, and its next SYNC must be a full one.
func (t *Tracker) Lead() {
	t.mu.Lock()
	t.since = t.now()
	clear(t.refused)
	for _, n := range t.nodes {
		n.rumoured, n.refused, n.reportID = true, false, 0
		n.strained, n.boots = time.Time{}, boots{}
		clear(n.progress)
	}
	t.mu.Unlock()
	t.changed.Fire()
}

// Young reports whether less than suspectAfter has passed since New or Lead. Until then, a node's
// silence does not mean that it is down.
func (t *Tracker) Young() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.now().Sub(t.since) < t.suspectAfter
}

// nodeLocked returns the entry for id, creating it if necessary. Beyond maxNodes it returns an
// entry that is not stored, so callers need no error path.
func (t *Tracker) nodeLocked(id int64) *node {
	n := t.nodes[id]
	if n == nil {
		n = &node{replicas: map[replicaKey]*arion.ReplicaReport{}, progress: map[replicaKey]*progress{}}
		if len(t.nodes) < maxNodes {
			t.nodes[id] = n
		}
	}
	return n
}

// Member records whether gossip sees a node. boot counts the node's starts, so that late news of an
// earlier process's death is not held against the present one.
func (t *Tracker) Member(id, boot int64, isAlive bool) {
	t.mu.Lock()
	n := t.nodeLocked(id)
	if boot >= n.boot {
		if !n.synced.IsZero() && (boot > n.boot || !isAlive) {
			t.setDoubtedLocked(n, true)
		}
		n.boot = boot
		n.gossip = dead
		if isAlive {
			n.gossip = alive
		}
	}
	t.mu.Unlock()
	t.changed.Fire()
}

// setDoubtedLocked notes whether the node's reports may be those of a process that has ended. Such a node
// counts as alive for a moment longer, but no shard may rely on it.
func (t *Tracker) setDoubtedLocked(n *node, doubted bool) {
	if n.doubted != doubted {
		n.doubted = doubted
		for key := range n.replicas {
			t.stale[key.table] = true
		}
	}
}

// Heard takes gossip about a node's replicas. The reports are not stored, because one false term
// that is too high would hide all real leaders. A new replica, term or leader only sets the node's
// Rumoured flag.
func (t *Tracker) Heard(id int64, reports []*arion.ReplicaReport) {
	t.mu.Lock()
	n := t.nodeLocked(id)
	if n.refused {
		t.mu.Unlock()
		return // what it holds is not what this catalog means
	}
	for _, r := range reports {
		old := n.replicas[keyOf(r)]
		n.rumoured = n.rumoured || old == nil || r.Term > old.Term || r.Term == old.Term && r.LeaderReplicaID != old.LeaderReplicaID
	}
	news := n.rumoured
	t.mu.Unlock()
	if news {
		t.changed.Fire()
	}
}

// Rumoured reports whether there may be something new about the node since it was asked: gossip says so, or it never was.
func (t *Tracker) Rumoured(id int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[id]
	return n == nil || n.rumoured || n.asked.IsZero() && n.heard.IsZero()
}

// Informed reports whether every node that may be alive has synced or been queried since Lead.
// Before that, the tracker may name older shard leaders than the previous meta leader did.
func (t *Tracker) Informed(known []*catalog.Node) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.nodes) >= maxNodes || !slices.ContainsFunc(known, func(k *catalog.Node) bool {
		n := t.nodes[k.ID]
		return k.State != catalog.NodeReplaced && (n == nil || n.gossip != dead && n.heard.Before(t.since) && n.asked.Before(t.since))
	})
}

// Asking clears the node's Rumoured flag. Call it before sending the status request, so that gossip
// which arrives in the meantime causes another request.
func (t *Tracker) Asking(id int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nodeLocked(id).rumoured = false
}

// Told records a node's answer to a status request; reports is nil if there was none. A newer SYNC
// may have arrived meanwhile, so Told never lowers a term or removes a replica.
func (t *Tracker) Told(id int64, reports []*arion.ReplicaReport) {
	t.mu.Lock()
	n := t.nodeLocked(id)
	n.asked = t.now()
	for _, r := range reports {
		old := n.replicas[keyOf(r)]
		if old != nil && (old.Term > r.Term || old.Term == r.Term && old.AppliedIndex > r.AppliedIndex) {
			continue
		}
		if t.putLocked(n, r) {
			n.reportID = 0 // the replica may go back to what its last SYNC said, and would be left out of the next
		}
	}
	t.mu.Unlock()
	t.changed.Fire()
}

func keyOf(r *arion.ReplicaReport) replicaKey {
	return replicaKey{r.TableID, r.Shard, r.ReplicaID}
}

// maxReplicas of one node that are remembered.
const maxReplicas = 1 << 16

// keepMembers carries the newest membership over to a newer report: a replica that does not lead or is just asking raft
// leaves it out. A membership with a higher index was committed later, so it is never given up for one with a lower index.
func keepMembers(old, r *arion.ReplicaReport) *arion.ReplicaReport {
	if old == nil || len(old.Members) == 0 || len(r.Members) > 0 && r.ConfigIndex >= old.ConfigIndex {
		return r
	}
	merged := *r
	merged.Members, merged.ConfigIndex = old.Members, old.ConfigIndex
	return &merged
}

// Synced records an accepted SYNC and retains its reports. A full SYNC (SinceReport == 0) replaces
// all reports of the node. An incremental one carries only those that changed since the SYNC it
// names. If that is not the one the tracker holds, Synced records nothing and returns false, and
// the node has to send a full one.
func (t *Tracker) Synced(req *arion.SyncRequest) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodeLocked(req.Node.NodeID)
	if req.SinceReport != 0 && req.SinceReport != n.reportID {
		return false
	}
	news := !t.aliveLocked(n) || n.heard.Before(t.since) || n.version != req.KnownVersion
	n.boots.note(t.now(), req.Node.Boot)
	news = t.takeLocked(n, req) || news
	t.setDoubtedLocked(n, false)
	if req.Node.Boot > n.boot {
		n.boot, n.gossip = req.Node.Boot, unheard // what gossip said was about an earlier life
	}
	n.synced, n.version, n.reportID, n.refused = t.now(), req.KnownVersion, req.ReportID, false
	n.heard = n.synced
	delete(t.refused, req.Node.RPCAddress)
	delete(t.wrongCerts, req.Node.RPCAddress)
	n.place = identity.Position{Life: req.Node.Life, Log: uint64(req.Log)}
	n.links = req.Links
	n.noteUsage(req.Usage, n.synced)
	if req.Disk != nil {
		n.disk = *req.Disk
	}
	if news {
		t.changed.Fire()
	}
	return true
}

// takeLocked stores the reports of a SYNC, and tells whether they differ from those before.
func (t *Tracker) takeLocked(n *node, req *arion.SyncRequest) (news bool) {
	if req.SinceReport == 0 {
		held := make(map[replicaKey]bool, len(n.replicas))
		for _, r := range req.Replicas {
			held[keyOf(r)] = true
		}
		for key := range n.replicas {
			if !held[key] {
				delete(n.replicas, key)
				delete(n.progress, key)
				t.stale[key.table], news = true, true
			}
		}
	}
	for _, r := range req.Replicas {
		news = t.putLocked(n, r) || news
	}
	return news
}

// putLocked stores one report, and tells whether it is news.
func (t *Tracker) putLocked(n *node, r *arion.ReplicaReport) bool {
	old := n.replicas[keyOf(r)]
	if old == nil && len(n.replicas) >= maxReplicas {
		return false
	}
	if t.noteProgressLocked(n, old, r); old == r {
		return false
	}
	r = keepMembers(old, r)
	if n.replicas[keyOf(r)] = r; old != nil && sameReport(old, r) {
		return false
	}
	t.stale[r.TableID] = true
	return true
}

// sameReport compares by reflection, so that no field can be forgotten, but first what mostly differs.
func sameReport(a, b *arion.ReplicaReport) bool {
	return a.AppliedIndex == b.AppliedIndex && a.Term == b.Term && reflect.DeepEqual(a, b)
}

// TakeChanged returns the ids of the tables whose views may have changed since the last call. The caller owns the map.
func (t *Tracker) TakeChanged() map[int32]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recheckLocked()
	stale := t.stale
	t.stale = map[int32]bool{}
	return stale
}

// Alive reports whether the node seems to live. Gossip and syncs vote: a recent sync proves life whatever gossip says; without
// one, gossip is believed for a while.
func (t *Tracker) Alive(id int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.aliveLocked(t.nodes[id])
}

// aliveLocked allows a node a time without SYNC that depends on what gossip says:
//
//	alive    hungFactor * suspectAfter
//	nothing  suspectAfter
//	dead     suspectAfter / 2
//
// Nodes sync only with the leader, so the time before Lead does not count against them, unless
// gossip says they are dead.
func (t *Tracker) aliveLocked(n *node) bool {
	if n == nil || n.refused {
		return false
	}
	now := t.now()
	last := n.synced
	if last.Before(t.since) && n.gossip != dead {
		last = t.since
	}
	silence := now.Sub(last)
	switch n.gossip {
	case alive:
		return silence < hungFactor*t.suspectAfter
	case dead:
		return !n.synced.IsZero() && silence < t.suspectAfter/2
	}
	return silence < t.suspectAfter
}

// KnownVersion returns the catalog version that the node had acted on at its last accepted SYNC, or
// 0 if it has not synced with this server.
func (t *Tracker) KnownVersion(id int64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.nodes[id]; n != nil && n.version > 0 {
		return uint64(n.version)
	}
	return 0
}

// Reached records the position at which a node has stopped. It adds no entry for an unknown node, which would then
// count as alive for a while.
func (t *Tracker) Reached(id int64, p identity.Position) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[id]
	if n != nil && (n.place.Life != p.Life || n.place.Log < p.Log) {
		n.place = p
	}
}

// Position is how far the node had come when it synced last or stopped; zero if it did neither.
func (t *Tracker) Position(id int64) identity.Position {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.nodes[id]; n != nil {
		return n.place
	}
	return identity.Position{}
}

// Report returns what the replica's node said of it last, or nil.
func (t *Tracker) Report(nodeID int64, table, shard int32, replica int64) *arion.ReplicaReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reportLocked(nodeID, table, shard, replica)
}

func (t *Tracker) reportLocked(nodeID int64, table, shard int32, replica int64) *arion.ReplicaReport {
	if n := t.nodes[nodeID]; n != nil {
		return n.replicas[replicaKey{table, shard, replica}]
	}
	return nil
}

// View is one shard as it stands.
type View struct {
	Term      int64             // newest term with a known leader; 0: none yet
	Leader    catalog.Replica   // zero ID: unknown
	LeaderUp  bool              // the leader itself says that it leads and serves, and its node is alive
	Followers []catalog.Replica // other replicas that exist and serve on live nodes
	Applied   int64             // highest applied index heard of
	SizeBytes int64             // of the largest replica
	Writes    int64             // a second, in the last ones
	BusySlot  uint32            // that divides its work; 0 = none does
	Work      Work
	Stalled   time.Duration // for how long its leaders have failed to commit or apply; 0 below ops.MaxLag

	Replicas    []Replica              // what is known of each of the shard's replicas, in the catalog's order
	Members     []*arion.ReplicaMember // the newest membership that raft has committed, as far as heard; empty: unknown
	ConfigIndex int64                  // of Members
}

// Secondaries returns the followers to show to clients and operators. If the leader is up, it omits
// those that have not caught up with it.
func (v *View) Secondaries() []catalog.Replica {
	if !v.LeaderUp {
		return v.Followers
	}
	var out []catalog.Replica
	for _, r := range v.Replicas {
		if r.CaughtUp && r.ID != v.Leader.ID {
			out = append(out, r.Replica)
		}
	}
	return out
}

// SendsSnapshot reports whether the leader is copying the shard to a follower. Another leader would have
// to begin again.
func (v *View) SendsSnapshot() bool {
	return slices.ContainsFunc(v.Replicas, func(r Replica) bool { return r.Lag != nil && r.Lag.Snapshot })
}

// LeaderApplied is the applied index of the leader, as last heard.
func (v *View) LeaderApplied() int64 {
	for _, r := range v.Replicas {
		if r.ID == v.Leader.ID {
			return r.Applied
		}
	}
	return 0
}

// Replica is one replica as it stands.
type Replica struct {
	catalog.Replica
	Heard   bool // its node has reported it
	NodeUp  bool // its node is alive
	State   arion.ReplicaState
	Error   string // why it is not at work
	Stuck   int64  // entry of the log in front of which it has stopped, 0 = none
	Applied int64
	Doubted bool // its node's process seems to have ended a moment ago

	// CaughtUp is set if it serves, knows the leader and the term of the view, and is close to the leader's
	// position in the log. Lag is set instead if only the last is missing.
	CaughtUp bool
	Lag      *ops.Lag
	// StillVotes is set for a damaged follower, which reports FAILED, if it meets the other conditions of CaughtUp.
	StillVotes bool

	// Of one that is outdated, Applied is the end of its log.
	LogTerm       int64 // of the last entry there
	WrittenUnixMS int64 // of the last command

	// Of the splits that it has applied; see arion.ReplicaReport.
	EndSlot      uint32
	SplitAttempt int32
	BaseReady    bool

	compared comparison
	Differs  bool // a majority of the others agrees against it; judged by the planner
}

// Stopped returns the index of the log entry at which a majority of the voters have stopped
// applying, and the error that one of them reports. index is 0 if there is no such entry.
func (v *View) Stopped() (index int64, text string) {
	count, voters := map[int64]int{}, 0
	for _, r := range v.Replicas {
		if r.Voting {
			voters++
			count[r.Stuck]++
		}
	}
	for _, r := range v.Replicas {
		if r.Stuck != 0 && 2*count[r.Stuck] > voters {
			return r.Stuck, r.Error
		}
	}
	return 0, ""
}

// Member returns what raft says of a replica, or nil.
func (v *View) Member(replicaID int64) *arion.ReplicaMember {
	for _, m := range v.Members {
		if m.ReplicaID == replicaID {
			return m
		}
	}
	return nil
}

// Shard puts together what is known of shard index of table t. It starts from the leader recorded
// in the catalog, and lets a report with a higher term override it. The View is a snapshot; its
// Members are shared and must not be modified.
func (t *Tracker) Shard(table *catalog.Table, index int32) View {
	p := &table.Shards[index]
	v := View{Term: p.Term, Replicas: make([]Replica, 0, len(p.Replicas))}
	v.Leader, _ = p.Find(p.Leader)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range p.Replicas {
		report := t.reportLocked(r.NodeID, table.ID, index, r.ID)
		if report == nil {
			continue
		}
		if len(report.Members) > 0 && (report.ConfigIndex > v.ConfigIndex || v.Members == nil) {
			v.Members, v.ConfigIndex = report.Members, report.ConfigIndex
		}
		v.Applied = max(v.Applied, report.AppliedIndex)
		if uint32(report.EndSlot) <= p.Slots.To { // else it is the size before a split
			v.SizeBytes = max(v.SizeBytes, report.SizeBytes)
		}
		leader, member := p.Find(report.LeaderReplicaID)
		if term := report.Term + p.TermBase; member && report.Term > 0 && (term > v.Term || v.Leader.ID == 0) {
			v.Term, v.Leader = term, leader
		}
	}
	t.livingLocked(&v, table.ID, index, p)
	v.Stalled = t.stalledLocked(table.ID, index, p, v.Applied)
	for i := range v.Replicas {
		if r := &v.Replicas[i]; v.LeaderUp && r.CaughtUp && r.ID != v.Leader.ID {
			r.Lag = t.lagLocked(table.ID, index, p, v.Leader, r.Replica)
			r.CaughtUp = r.Lag == nil
		} else if r.StillVotes {
			r.StillVotes = v.LeaderUp && t.lagLocked(table.ID, index, p, v.Leader, r.Replica) == nil
		}
	}
	return v
}

// livingLocked fills in the per-replica part of v. v.Term and v.Leader must be final, since each
// replica is compared with them.
func (t *Tracker) livingLocked(v *View, table, index int32, p *catalog.Shard) {
	for _, r := range p.Replicas {
		report := t.reportLocked(r.NodeID, table, index, r.ID)
		one := Replica{Replica: r, Heard: report != nil, NodeUp: t.aliveLocked(t.nodes[r.NodeID])}
		up := report != nil && report.State == arion.ReplicaState_SERVING && one.NodeUp
		if report != nil {
			one.State, one.Applied, one.Error, one.Stuck = report.State, report.AppliedIndex, report.Error, report.StuckIndex
			one.compared = comparisonOf(report)
			if r.Outdated {
				one.LogTerm, one.WrittenUnixMS = report.Term, report.WrittenUnixMs
			}
			one.EndSlot, one.SplitAttempt, one.BaseReady = uint32(report.EndSlot), report.SplitAttempt, report.BaseReady
			one.Doubted = t.nodes[r.NodeID].doubted
			knowsLeader := report.Term+p.TermBase == v.Term && report.LeaderReplicaID == v.Leader.ID && v.Leader.ID != 0
			follows := one.NodeUp && !one.Doubted && knowsLeader // a closed replica knows no leader
			one.CaughtUp = follows && up
			one.StillVotes = follows && report.State == arion.ReplicaState_FAILED && report.StuckIndex == 0
		}
		if up {
			v.Work.add(report, r.ID == v.Leader.ID)
		}
		v.Replicas = append(v.Replicas, one)
		switch {
		case r.ID == v.Leader.ID:
			v.LeaderUp = up && report.LeaderReplicaID == r.ID && report.Term+p.TermBase == v.Term
			if v.LeaderUp {
				v.Writes, v.BusySlot = int64(report.WritesPerSec), uint32(report.BusySlot)
			}
		case up:
			v.Followers = append(v.Followers, r)
		}
	}
}

// Disk returns the node's disk as it reported last; zero if never.
func (t *Tracker) Disk(id int64) arion.DiskStat {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.nodes[id]; n != nil {
		return n.disk
	}
	return arion.DiskStat{}
}
