package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// fleet runs the real Loop, Tracker and catalog against the nodes of a world, in virtual time. Each second every node syncs
// and the loop has one round. Commands commit at once, and elections take no time.
type fleet struct {
	checksum string // the answer to replica.checksum; empty for a sound replica
	// commanded answers remote commands, unless it is nil or returns "".
	commanded func(node int64, c *admin.Command) string

	w         *world
	loop      *Loop
	tracker   *track.Tracker
	servers   []*server // server i is node i+1
	addresses map[string]*server

	mu       sync.Mutex                 // of the loop's calls against each other; between rounds there are none
	copying  map[replicaID]int64        // until when
	applied  int64                      // index of every replica that is not being copied
	follows  bool                       // this meta server does not lead
	lastStep int64                      // when the loop last changed anything
	edit     func(*arion.ReplicaReport) // has the last word on each report; may be nil
	tally
}

// server is what a node keeps for its syncs.
type server struct {
	*worldNode
	sync    arion.SyncRequest
	reports map[shardID]*arion.ReplicaReport
	changed []*arion.ReplicaReport // since the last sync
	sending int64                  // until when: it copies one replica after the other
	fetches int
	answer  int // bytes of its desired state
}

// tally counts what happened.
type tally struct {
	rounds, commands, transfers int
	copied, reported, answered  int64         // bytes
	planning, longest           time.Duration // processor time of all rounds, and of one
}

const (
	fleetZones = 20
	copyRate   = 64 << 20 // bytes a second that a node sends, as raft.snapshot_rate has it
)

func newFleet(t testing.TB, nodes int) *fleet {
	f := &fleet{w: newWorld(t, 1, 0), addresses: map[string]*server{}, copying: map[replicaID]int64{}, applied: 100}
	f.w.must(catalog.NewEra())
	now := func() time.Time { return time.Unix(f.w.now, 0) }
	log := logrus.New()
	log.SetLevel(logrus.PanicLevel)
	f.tracker = track.New(5*time.Second, now)
	f.loop = New(Options{
		Group: f, Caller: f, Tracker: f.tracker, Cluster: "c", Metas: func() map[uint64]catalog.Meta { return nil },
		Knobs: DefaultKnobs(time.Minute), Log: logrus.NewEntry(log), Now: now, Wall: now,
	})
	for range nodes {
		f.join()
	}
	return f
}

func zoneOf(node int64) string { return fmt.Sprint("zone", node%fleetZones) }

// sizeOf a shard is between 0.5 and 1.5 GB.
func sizeOf(id shardID) int64 { return (512 + int64(id.table*31+id.shard)*7919%1024) << 20 }

func (f *fleet) join() {
	id := int64(len(f.servers) + 1)
	addr := fmt.Sprintf("10.0.%d.%d:34801", id/250, id%250)
	f.w.must(&catalog.RegisterNode{Node: catalog.Node{ID: id, Boot: 1, RPCAddress: addr, RaftAddress: addr, GossipAddress: addr, Zone: zoneOf(id)}})
	n := &server{worldNode: &worldNode{alive: true}, reports: map[shardID]*arion.ReplicaReport{}, sync: arion.SyncRequest{
		Node: &arion.NodeEndpoint{NodeID: id, Boot: 1, RPCAddress: addr, RaftAddress: addr, GossipAddress: addr},
		Disk: &arion.DiskStat{Processors: 8}, Obeyed: &arion.CatalogPosition{},
	}}
	f.w.nodes[id], f.addresses[addr], f.servers = n.worldNode, n, append(f.servers, n)
}

func (f *fleet) create(name string, placement [][]int64) {
	id := f.w.create(name, placement)
	for i := range placement {
		f.report(shardID{id, int32(i)})
	}
}

// setAlive ends a node or starts it again. Gossip notices at once.
func (f *fleet) setAlive(node int64, alive bool) {
	n := f.servers[node-1]
	n.alive, n.sync.KnownVersion = alive, 0
	f.tracker.Member(node, 1, alive)
	for id := range n.reports {
		f.report(id)
	}
}

// report has the replicas of a shard describe themselves anew.
func (f *fleet) report(id shardID) {
	g := f.w.groups[id]
	f.w.elect(id, g)
	for _, replica := range f.w.s.Shard(id.table, id.shard).Replicas {
		r := &arion.ReplicaReport{TableID: id.table, Shard: id.shard, ReplicaID: replica.ID, State: arion.ReplicaState_SERVING}
		r.Group = f.w.s.Shard(id.table, id.shard).Group
		if g.find(replica.ID) != nil && f.copying[replicaID{id, replica.ID}] == 0 {
			r.Term, r.LeaderReplicaID, r.AppliedIndex, r.SizeBytes = g.term, g.leader, f.applied, sizeOf(id)
		}
		if replica.ID == g.leader {
			r.Members, r.ConfigIndex = g.members, g.index
		}
		if f.edit != nil {
			f.edit(r)
		}
		if n := f.servers[replica.NodeID-1]; n.alive {
			n.reports[id], n.changed = r, append(n.changed, r)
		}
	}
}

func (f *fleet) reportAll() {
	for id := range f.w.groups {
		f.report(id)
	}
}

// run lets seconds pass.
func (f *fleet) run(seconds int) {
	for range seconds {
		f.w.now++
		for id, until := range f.copying {
			if until <= f.w.now {
				delete(f.copying, id)
				f.report(id.shardID)
			}
		}
		for _, n := range f.servers {
			if n.alive {
				f.sync(n)
			}
		}
		began := processorTime()
		f.loop.round(context.Background())
		f.loop.wait()
		took := processorTime() - began
		f.rounds, f.planning, f.longest = f.rounds+1, f.planning+took, max(f.longest, took)
	}
}

// processorTime of the process, which unlike the clock does not depend on what else the machine does.
func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails for wrong arguments only
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func wireSize(m frame.Message) int { return len(frame.AppendMessage(nil, m)) }

// Numbers have a fixed width on the wire, so sizes can be added up without encoding.
var (
	requestBytes = wireSize(&arion.SyncRequest{Node: &arion.NodeEndpoint{}, Disk: &arion.DiskStat{}, Obeyed: &arion.CatalogPosition{}})
	reportBytes  = wireSize(&arion.ReplicaReport{Members: members(make([]catalog.Replica, 1))}) // one in three has three
	answerBytes  = wireSize(&arion.SyncResponse{Err: base.ErrorCodeOf(code.OK), Position: &arion.CatalogPosition{}, Judged: &arion.CatalogPosition{}})
)

// sync is a SYNC as the replica server and meta/nodesync have it: partial, unless the node has news to fetch.
func (f *fleet) sync(n *server) {
	q, s := &n.sync, f.w.s
	exchange := func(since int64, reports []*arion.ReplicaReport) {
		q.SinceReport, q.ReportID, q.Replicas, n.changed = since, q.ReportID+1, reports, nil
		f.reported += int64(requestBytes + len(reports)*reportBytes)
		f.answered += int64(answerBytes)
	}
	exchange(q.ReportID, n.changed)
	current := Current(s, q)
	if current && f.tracker.Synced(q) {
		return
	}
	if !current {
		if n.fetches++; n.fetches%32 == 1 { // its size changes slowly, and encoding it would take most of the simulation's time
			r := &arion.SyncResponse{Err: base.ErrorCodeOf(code.OK)}
			r.Tables, r.Replicas, r.Nodes = Desired(s, q.Node.NodeID)
			n.answer = wireSize(r)
		}
		f.answered += int64(n.answer)
		q.KnownVersion = int64(s.Version)
		*q.Obeyed = arion.CatalogPosition{ClusterID: s.Settings.ClusterID, Era: s.Position().Era, Version: q.KnownVersion}
	}
	exchange(0, n.all())
	f.tracker.Synced(q)
}

func (n *server) all() []*arion.ReplicaReport {
	return slices.AppendSeq(make([]*arion.ReplicaReport, 0, len(n.reports)), maps.Values(n.reports))
}

// The Group and the Caller of the loop.

func (f *fleet) Changed() <-chan struct{} { return nil }
func (f *fleet) IsLeader() bool           { return !f.follows }
func (f *fleet) Leader() (uint64, uint64) { return 1, 1 }

func (f *fleet) State() *catalog.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.w.s
}

func (f *fleet) Propose(_ context.Context, c catalog.Command) (catalog.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.w.s
	result := f.w.apply(c)
	f.commands, f.lastStep = f.commands+1, f.w.now
	switch c := c.(type) {
	case *catalog.AddReplica:
		f.report(shardID{c.TableID, c.Shard})
	case *catalog.RemoveReplica:
		if r, _ := before.Shard(c.TableID, c.Shard).Find(c.ReplicaID); result.Code == fault.OK {
			delete(f.servers[r.NodeID-1].reports, shardID{c.TableID, c.Shard})
		}
	}
	return result, nil
}

func (f *fleet) Call(_ context.Context, addr, _ string, arg, result frame.Message) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.addresses[addr]
	if !n.alive {
		return errors.New("unreachable")
	}
	switch r := result.(type) {
	case *arion.StatusResponse:
		r.Node, r.Replicas = n.sync.Node, n.all()
		f.reported += int64(len(r.Replicas) * reportBytes)
	case *base.String:
		r.V = cmp.Or(f.checksum, `[{"checksum": "00"}]`)
		if f.commanded != nil {
			r.V = cmp.Or(f.commanded(n.sync.Node.NodeID, arg.(*admin.Command)), r.V)
		}
	case *arion.ChangeMemberResponse:
		r.Err = base.ErrorCodeOf(f.changeMember(n, arg.(*arion.ChangeMemberRequest)))
	}
	return nil
}

func (f *fleet) changeMember(n *server, q *arion.ChangeMemberRequest) code.Code {
	id, replica := shardID{q.TableID, q.Shard}, catalog.Replica{ID: q.ReplicaID, NodeID: q.NodeID}
	g := f.w.groups[id]
	defer f.report(id)
	f.lastStep = f.w.now
	if q.Op == arion.MemberOp_TRANSFER_LEADER {
		f.transfers++
		f.w.transfer(Move{TableID: q.TableID, Shard: q.Shard, To: replica})
		return code.OK
	}
	was := g.find(replica.ID) != nil
	f.w.change(Change{TableID: q.TableID, Shard: q.Shard, On: f.w.s.Node(n.sync.Node.NodeID), Op: q.Op, Replica: replica, ConfigIndex: q.ConfigIndex}, 0)
	switch is := g.find(replica.ID) != nil; {
	case is && !was:
		n.sending = max(n.sending, f.w.now) + sizeOf(id)/copyRate
		f.copying[replicaID{id, replica.ID}] = n.sending
		f.copied += sizeOf(id)
	case is && q.Op == arion.MemberOp_REMOVE:
		return code.TryAgain
	}
	return code.OK
}

// settle runs until no shard needs anything and the loop has done nothing for longer than any of its pauses. each is called
// every second.
func (f *fleet) settle(each func()) {
	const day = 24 * 3600
	began := f.w.now
	idle := func() int64 { return f.w.now - max(began, f.lastStep) }
	for ; len(f.loop.cluster.active) > 0 || idle() <= int64((max(moveAgain, nodePause)+5*time.Second)/time.Second); each() {
		if f.run(1); f.w.now-began > day || idle() > 600 {
			f.w.t.Fatalf("does not come to rest: %.2000s", f.w.troubles())
		}
	}
}
