package core

import (
	"errors"
	"fmt"
	"hash/crc64"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

const (
	testTick      = 100 * time.Millisecond
	testElection  = 5
	testHeartbeat = 2
	rootSum       = 0xba5e
)

var (
	epoch    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	sumTable = crc64.MakeTable(crc64.ISO)
)

// world is a group of cores with their disks, machines and network, all driven by one thread. It
// carries out an effect only when told to, and checks the invariants after every event.
type world struct {
	t       testing.TB
	name    string
	seed    uint64
	rooted  bool
	now     time.Duration
	nodes   []*node // by id - 1
	network []packet
	trace   func(format string, args ...any)

	leaders  map[uint64]uint64 // by term
	lastTerm uint64            // the highest in which anybody has led
	sums     map[uint64]uint64 // of the machines, by the index of their last command
	applied  map[string]bool
	refused  map[string]bool
	proposed map[string]time.Time
	// acknowledged is the highest index that a proposer has been told is applied.
	acknowledged uint64
	counts       map[string]int
}

type packet struct {
	proto.Message
	due time.Duration
}

// state is that of a machine: a checksum of all its commands.
type state struct{ index, sum uint64 }

type node struct {
	id   uint64
	core *Core // nil while it is down
	gone bool
	// Its clock runs this many thousandths fast.
	drift time.Duration
	Conditions
	lives, ticks int
	// election and heartbeat are its settings at the next start, in ticks.
	election, heartbeat int
	longestPromise      time.Duration
	delivering          bool
	ageStep             time.Duration

	disk           disk
	machine, saved state
	staged         map[uint64]state

	saves       []Save
	applies     []Apply
	syncing     bool
	holdsCommit bool
	transfers   []*transfer
}

// transfer is a snapshot on its way.
type transfer struct {
	offer    proto.Message
	snapshot proto.Snapshot
	data     state
}

// disk is a log that may forget a commit index which was not synced.
type disk struct {
	proto.State
	syncedCommit uint64
	snapshot     proto.Snapshot
	compacted    uint64
	entries      []proto.Entry
}

func (d *disk) last() uint64 { return d.compacted + uint64(len(d.entries)) }

func (d *disk) Entries(low, high, _ uint64) ([]proto.Entry, error) {
	return slices.Clone(d.entries[low-d.compacted-1 : min(high, low+4)-d.compacted-1]), nil
}

func (d *disk) Scan(_ uint64, visit func(*proto.Entry) error) error {
	for i := range d.entries {
		if err := visit(&d.entries[i]); err != nil {
			return err
		}
	}
	return nil
}

func (d *disk) save(s Save) {
	synced := s.Sync || s.Term != d.Term || s.Vote != d.Vote || len(s.EntriesToSave) > 0 || s.Snapshot.Index > 0 || s.Truncation != nil
	if s.Snapshot.Index > 0 {
		d.snapshot, d.compacted, d.entries = s.Snapshot, s.Snapshot.Index, nil
	}
	if len(s.EntriesToSave) > 0 {
		d.entries = slices.Concat(d.entries[:s.EntriesToSave[0].Index-d.compacted-1], s.EntriesToSave)
	}
	if t := s.Truncation; t != nil && t.Snapshot.Index > d.snapshot.Index {
		d.snapshot = t.Snapshot
	}
	if t := s.Truncation; t != nil && t.UpTo > d.compacted {
		d.entries, d.compacted = d.entries[t.UpTo-d.compacted:], t.UpTo
	}
	if d.State = s.State; synced {
		d.syncedCommit = s.Commit
	}
}

func target(id uint64) proto.Target { return proto.NodeTarget(int64(id)) }

func newWorld(t testing.TB, name string, seed uint64, founders int, rooted bool, trace func(string, ...any)) *world {
	w := &world{
		t: t, name: name, seed: seed, rooted: rooted, trace: trace, proposed: map[string]time.Time{},
		leaders: map[uint64]uint64{}, sums: map[uint64]uint64{}, applied: map[string]bool{}, refused: map[string]bool{}, counts: map[string]int{},
	}
	members := map[uint64]proto.Target{}
	for range founders {
		n := w.addNode()
		members[n.id] = target(n.id)
	}
	for _, n := range w.nodes {
		n.disk.save(Save{Update: proto.Update{State: proto.State{Term: 1, Commit: uint64(founders)}, EntriesToSave: proto.FoundingEntries(members)}})
		if rooted {
			n.saved.sum = rootSum
		}
	}
	return w
}

func (w *world) addNode() *node {
	n := &node{id: uint64(len(w.nodes) + 1), staged: map[uint64]state{}, election: testElection, heartbeat: testHeartbeat}
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) require(holds bool, format string, args ...any) {
	if !holds {
		w.t.Helper()
		w.t.Fatalf("%s, at %v: %s", w.name, w.now, fmt.Sprintf(format, args...))
	}
}

func (w *world) conditions(n *node) Conditions {
	n.Time = epoch.Add(w.now + w.now*n.drift/1000)
	return n.Conditions
}

func (w *world) start(n *node) {
	if staged, ok := n.staged[n.disk.snapshot.Index]; ok && n.disk.snapshot.Received {
		n.saved = staged
	}
	clear(n.staged)
	n.machine = n.saved
	w.require(n.machine.index >= n.disk.snapshot.DataIndex, "replica %d has lost data", n.id)
	promised := w.conditions(n).Time.Add(n.longestPromise)
	n.longestPromise = max(n.longestPromise, PromiseOf(testTick, n.election))
	var err error
	n.core, err = New(Config{
		ShardID: 1, ReplicaID: n.id, Tick: testTick, ElectionTicks: n.election, HeartbeatTicks: n.heartbeat, Seed: w.seed + uint64(n.lives),
		Rooted: w.rooted, MaxUnapplied: 20 * entryOverhead, SnapshotEntries: 30, KeepEntries: 5,
		AgeStep: n.ageStep, TimeOf: func(cmd []byte) time.Time { return w.proposed[string(cmd)] },
		Delivering: func(proto.Target) bool { return n.delivering },
	}, Stored{
		Log: &n.disk, State: n.disk.State, Snapshot: n.disk.snapshot, Compacted: n.disk.compacted, Last: n.disk.last(),
		DataIndex: n.machine.index, New: n.lives == 0, Promised: promised,
	}, w.conditions(n))
	w.require(err == nil, "replica %d does not start: %v", n.id, err)
	n.lives++
	w.collect(n)
}

// crash loses all that is not synced.
func (w *world) crash(n *node) {
	n.core, n.saves, n.applies, n.transfers, n.syncing = nil, nil, nil, nil, false
	n.disk.Commit = n.disk.syncedCommit
}

// collect takes the effects of an event.
func (w *world) collect(n *node) {
	out := *n.core.Effects()
	*n.core.Effects() = Effects{}
	w.require(out.Failure == nil, "replica %d fails: %v", n.id, out.Failure)
	if out.LeaderChanged {
		w.noteLeader(n)
	}
	for _, e := range out.Messages {
		w.require(e.Target == target(e.To), "%v for replica %d goes to %s", e.Kind, e.To, e.Target)
		var m proto.Message
		_, err := m.Decode(e.AppendTo(nil))
		w.require(err == nil, "%v", err)
		w.network = append(w.network, packet{Message: m})
	}
	for _, e := range out.Snapshots {
		n.transfers = append(n.transfers, &transfer{offer: e.Message})
	}
	n.saves, n.applies = append(n.saves, out.Saves...), append(n.applies, out.Applies...)
	n.syncing, n.holdsCommit = n.syncing || out.Sync, n.holdsCommit || out.HoldsCommit
	if out.MembersChanged {
		m := n.core.Position().Members
		w.trace("%d has the voters %v and the non-voters %v", n.id, slices.Sorted(maps.Keys(m.Voting)), slices.Sorted(maps.Keys(m.NonVoting)))
	}
	if out.Withheld > 0 {
		w.trace("%d keeps its promise", n.id)
	}
	if out.MakesWay != "" {
		w.trace("%d makes way: %s", n.id, out.MakesWay)
		w.counts["stalls"]++
	}
	if out.Removed {
		w.trace("%d is removed", n.id)
		w.destroy(n)
	}
	for _, a := range out.Answers {
		a.Token.(func(Answer))(a)
	}
	w.checkLeases()
}

func (w *world) destroy(n *node) {
	w.crash(n)
	n.gone = true
}

func (w *world) noteLeader(n *node) {
	leader, term := n.core.Leader()
	if leader != n.id {
		return
	}
	w.trace("%d leads in term %d", n.id, term)
	w.require(w.leaders[term] == 0, "replica %d leads term %d after replica %d", n.id, term, w.leaders[term])
	w.require(term < w.lastTerm || n.core.log.last > w.acknowledged, "leader %d lacks entry %d", n.id, w.acknowledged)
	w.leaders[term], w.lastTerm = n.id, max(w.lastTerm, term)
	w.counts["elections"]++
}

func (w *world) hasLease(n *node) bool {
	if n.core == nil {
		return false
	}
	from, length := n.core.Lease()
	return !from.IsZero() && w.conditions(n).Time.Sub(from) < length
}

func (w *world) checkLeases() {
	for _, n := range w.nodes {
		if w.hasLease(n) {
			_, term := n.core.Leader()
			w.require(n.core.leads() && term == w.lastTerm, "lease of replica %d in term %d, but replica %d leads term %d", n.id, term, w.leaders[w.lastTerm], w.lastTerm)
			w.require(n.core.applied.Index >= w.acknowledged, "lease of replica %d, which has not applied entry %d", n.id, w.acknowledged)
			w.checkPromises(n)
		}
	}
}

// checkPromises requires that the voters who are free to elect somebody else are no majority. Timeouts
// nearly always keep them from doing so during a lease, and would hide a broken promise.
func (w *world) checkPromises(leader *node) {
	voters, free := leader.core.members.Voting, 0
	for id := range voters {
		if n := w.nodes[id-1]; n.core != nil && !w.conditions(n).Time.Before(n.core.promised) {
			free++
		}
	}
	w.require(2*free <= len(voters), "lease of replica %d, but %d of %d voters have promised nothing", leader.id, free, len(voters))
}

func (w *world) deliver(m proto.Message) {
	n := w.nodes[m.To-1]
	if n.core == nil {
		return
	}
	w.trace("%v", described{&m})
	err := n.core.Step(w.conditions(n), target(m.From), &m)
	w.require(err == nil, "%v is refused: %v", described{&m}, err)
	w.collect(n)
}

type described struct{ *proto.Message }

func (m described) String() string {
	s := fmt.Sprintf("%d -> %d %v, term %d", m.From, m.To, m.Kind, m.Term)
	switch m.Kind {
	case proto.MsgAppend:
		s += fmt.Sprintf(", %d after entry %d, commit %d", len(m.Entries), m.Index, m.Commit)
	case proto.MsgAppendReply:
		s += fmt.Sprintf(", entry %d", m.Index)
	}
	for i, set := range []bool{m.Reject, m.Transfer, m.Unfit} {
		if set {
			s += []string{", rejected", ", on order", ", unfit"}[i]
		}
	}
	return s
}

func (w *world) tick(n *node) {
	n.ticks++
	n.core.Tick(w.conditions(n), n.ticks%n.core.cfg.HeartbeatTicks == 0)
	if n.core.Asleep() {
		w.counts["ticks asleep"]++
	}
	w.collect(n)
}

func (w *world) save(n *node) {
	n.disk.save(n.saves[0])
	w.require(n.disk.Commit <= n.disk.last(), "replica %d saves a commit beyond its log", n.id)
	n.saves = n.saves[1:]
	n.core.Saved()
	w.collect(n)
}

func (w *world) apply(n *node) {
	a := n.applies[0]
	n.applies = n.applies[1:]
	if a.Install != 0 {
		w.require(n.disk.snapshot.Index == a.Install, "replica %d installs a snapshot that its log does not have", n.id)
		n.machine, n.saved = n.staged[a.Install], n.staged[a.Install]
		delete(n.staged, a.Install)
		w.trace("%d installs the snapshot of entry %d", n.id, a.Install)
		w.counts["snapshots"]++
	}
	for _, e := range a.Commands {
		w.require(e.Index > n.machine.index, "replica %d applies entry %d after entry %d", n.id, e.Index, n.machine.index)
		w.require(e.Index <= n.disk.last(), "replica %d applies entry %d before it is saved", n.id, e.Index)
		w.require(!w.refused[string(e.Cmd)], "%s was refused, and is applied", e.Cmd)
		n.machine = state{e.Index, crc64.Update(n.machine.sum, sumTable, e.Cmd)}
		sum, known := w.sums[e.Index]
		w.require(!known || sum == n.machine.sum, "replica %d differs from the others at entry %d", n.id, e.Index)
		w.sums[e.Index], w.applied[string(e.Cmd)] = n.machine.sum, true
	}
	n.core.Applied()
	w.collect(n)
}

func (w *world) sync(n *node, durable bool) {
	if n.syncing = false; durable {
		n.saved = n.machine
	}
	n.core.Synced(durable)
	w.collect(n)
}

func (w *world) releaseCommits(n *node) {
	n.holdsCommit = false
	n.core.ReleaseCommits()
	w.collect(n)
}

// sendSnapshot takes the oldest transfer one step further: first the checkpoint, then its arrival.
func (w *world) sendSnapshot(n *node, arrives, confirmed bool) {
	t := n.transfers[0]
	if t.snapshot.Index == 0 {
		t.snapshot, t.data = n.core.Position(), n.machine
		return
	}
	n.transfers = n.transfers[1:]
	to := w.nodes[t.offer.To-1]
	if arrives = arrives && to.core != nil; arrives {
		arrives = to.core.WantsSnapshot(w.conditions(to), target(n.id), &t.offer, t.snapshot) == nil
		w.collect(to)
	}
	if arrives {
		w.trace("%d -> %d snapshot of entry %d", n.id, to.id, t.snapshot.Index)
		to.staged[t.snapshot.Index] = t.data
		to.core.Restore(w.conditions(to), target(n.id), &t.offer, t.snapshot, func(Answer) {})
		w.collect(to)
	}
	n.core.SnapshotSent(&t.offer, arrives && confirmed)
	w.collect(n)
}

func (w *world) propose(n *node, cmd string) {
	w.proposed[cmd] = w.conditions(n).Time
	outcome := func(a Answer) {
		w.trace("%d answers %s: %v", n.id, cmd, describeError(a.Err))
		switch {
		case a.Err == nil:
			w.require(w.applied[cmd] && n.machine.index >= a.Index, "%s is acknowledged and not applied", cmd)
			w.acknowledged = max(w.acknowledged, a.Index)
			w.counts["writes"]++
		case errors.Is(a.Err, ErrUnknown):
		default:
			w.require(!w.applied[cmd], "%s is applied, and refused", cmd)
			w.refused[cmd] = true
		}
	}
	if err := n.core.Propose([]byte(cmd), outcome); err != nil {
		outcome(Answer{Err: err})
	}
	w.collect(n)
}

func describeError(err error) string {
	if err == nil {
		return "ok"
	}
	return err.Error()
}

func (w *world) read(n *node) {
	floor := w.acknowledged
	n.core.ReadIndex(w.conditions(n), func(a Answer) {
		w.trace("%d answers a read: %v", n.id, describeError(a.Err))
		if a.Err == nil {
			w.require(n.machine.index >= floor, "a read at replica %d misses entry %d", n.id, floor)
			w.counts["reads"]++
		}
	})
	w.collect(n)
}

// change destroys a member as soon as its removal is acknowledged, as the meta servers do.
func (w *world) change(n *node, kind proto.ChangeKind, id uint64) {
	outcome := func(a Answer) {
		w.trace("%d answers the change: %v", n.id, describeError(a.Err))
		if a.Err == nil {
			w.require(n.disk.syncedCommit >= a.Index, "replica %d tells of the change in entry %d, which a crash would make it forget", n.id, a.Index)
			w.counts["changes"]++
		}
		if a.Err == nil && kind == proto.Remove {
			w.destroy(w.nodes[id-1])
		}
	}
	if err := n.core.ProposeChange(proto.Change{Kind: kind, ReplicaID: id, Target: target(id), After: n.core.Position().Members.Index}, outcome); err != nil {
		outcome(Answer{Err: err})
	}
	w.collect(n)
}

func (w *world) transfer(n *node, to uint64) {
	if err := n.core.Transfer(to); err != nil {
		w.trace("%d does not hand over: %v", n.id, err)
	}
	w.collect(n)
}
