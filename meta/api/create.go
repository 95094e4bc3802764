package api

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/reconcile"
)

// maxLostTables limits how far a table id reported by a node can advance the next table id; see
// catalog.CreateTable.Above.
const maxLostTables = 1 << 16

// TableSpec describes a new table.
type TableSpec struct {
	Name                 string
	Partitions, Replicas int32
	Settings             map[string]string // CreateTable takes ownership of the map
	IfNotExists          bool              // succeed if a matching table already exists
}

// Placeholders reports whether an existing table was created automatically and may be replaced by a requested
// table of the same name.
type Placeholders func(ctx context.Context, existing *catalog.Table, wanted TableSpec) bool

// CreateTable creates a table and returns its id once it is available. A timeout does not cancel the
// creation. The catalog's checks run before placement, so that a repeated or invalid request does not probe
// the nodes and cannot fail because too few nodes are available.
func (s *Service) CreateTable(ctx context.Context, state *catalog.State, spec TableSpec) (id int32, err error) {
	if err := checkNewSettings(state, spec.Settings); err != nil {
		return 0, fault.Wrap(fault.Invalid, err)
	}
	delete(spec.Settings, setting.BulkLoadName) // tools copy all settings of an existing table
	delete(spec.Settings, setting.NamedAt)
	if t := state.TableNamed(spec.Name); t != nil && s.Placeholders != nil && s.Placeholders(ctx, t, spec) {
		if err := s.DropTable(ctx, t.Name, t.ID, 0, true); err != nil {
			return 0, err
		}
		state = s.Group.State()
	}
	if state.TableNamed(spec.Name) == nil { // an existing table is compared with the settings as they were given
		addFeedToNewTable(spec.Settings)
	}
	c := &catalog.CreateTable{
		Name: spec.Name, Number: catalog.DrawNumber(), PartitionCount: spec.Partitions, ReplicaCount: spec.Replicas,
		SuccessIfExist: spec.IfNotExists, Envs: spec.Settings, NowUnixSec: s.Now().Unix(),
	}
	r := c.Check(state)
	id, err = r.TableID, s.errorFor(ctx, r)
	if err == nil && id == 0 {
		id, err = s.make(ctx, c)
	}
	if err == nil {
		err = s.awaitAvailable(ctx, id)
	}
	if err != nil {
		return 0, err
	}
	return id, nil
}

// make chooses the nodes for c and commits it, without waiting for the table to become available. The catalog
// may still reject the command, for example if a chosen node was drained in the meantime.
func (s *Service) make(ctx context.Context, c *catalog.CreateTable) (id int32, err error) {
	if c.Placement, err = s.place(ctx, c); err != nil {
		return 0, err
	}
	// Limit the increase, so that a bogus report cannot exhaust the table ids.
	c.Above = min(s.Tracker.HighestTable(), s.Group.State().Settings.NextTableID+maxLostTables)
	c.Above = max(c.Above, s.skippedTableIDs())
	r, err := s.commitTableCommand(ctx, c)
	return r.TableID, err
}

// skippedTableIDs returns the number of table ids that this cluster skips before it assigns its first id. All
// oneboxes that are reached through forwarded ports advertise the same addresses, so a client may connect to the
// wrong onebox. If each onebox uses a different range of ids, the wrong onebox does not know the requested table
// id and rejects the call.
func (s *Service) skippedTableIDs() int32 {
	if !s.DistinctTableIDs {
		return 0
	}
	return skippedTableIDsOf(s.Group.State().Settings.ClusterID)
}

// skippedTableIDsOf derives the table id offset from a cluster id. The offset is less than a fifth of
// frame.MaxTableID, which leaves enough ids for new tables, partition doublings and swaps.
func skippedTableIDsOf(clusterID int64) int32 {
	const least, choices = 1_000, 50_000
	random := uint64(clusterID) / catalog.MaxShards // the low bits are zero; see catalog.DrawNumber
	return int32(least + random%choices)
}

// place chooses the nodes for each shard of a new table. It prefers nodes that respond to a probe, and falls
// back to all nodes that are considered alive. If a newly elected leader finds too few nodes, it waits for
// more to report, because clients do not retry that error.
func (s *Service) place(ctx context.Context, c *catalog.CreateTable) ([][]int64, error) {
	for {
		changed := s.Tracker.Changed()
		if err := s.awaitFirstSyncs(ctx); err != nil {
			return nil, err
		}
		state := s.Group.State()
		nodes, zones := s.candidates(state), setting.LeaderZonesOf(c.Envs)
		placed, err := placement.Table(s.present(ctx, state, nodes), s.shardsFor(state, c), int(c.ReplicaCount), zones...)
		if errors.Is(err, placement.ErrNotEnoughNodes) { // a restarting node will be back soon
			placed, err = placement.Table(nodes, s.shardsFor(state, c), int(c.ReplicaCount), zones...)
		}
		if !errors.Is(err, placement.ErrNotEnoughNodes) {
			return placed, err
		}
		if !s.Tracker.Young() || !Pause(ctx, changed) {
			return nil, fault.Wrap(fault.TooFewNodes, err)
		}
	}
}

// presentTimeout is the timeout for probing a node. A hung node delays the creation of a table by this long.
const presentTimeout = 500 * time.Millisecond

// present returns the nodes that respond to a probe. The tracker needs several seconds to detect a crash, and
// a table whose only replica is placed on a dead node would never become available.
func (s *Service) present(ctx context.Context, state *catalog.State, nodes []placement.Node) (there []placement.Node) {
	for i, r := range peer.Each(ctx, presentTimeout, nodes, func(ctx context.Context, n placement.Node) *arion.StatusResponse {
		return peer.StatusOf(ctx, s.Caller, state.Node(n.ID).RPCAddress, n.ID, true)
	}) {
		if r != nil {
			there = append(there, nodes[i])
		}
	}
	return there
}

// shardsFor returns the initial number of shards. A backup's layout or the table's own setting
// takes precedence. The default is one shard per two processors in the cluster, rounded down to a
// power of two and limited by the partition count and maxFirstShards.
func (s *Service) shardsFor(state *catalog.State, c *catalog.CreateTable) int {
	if len(c.FirstSlots) > 0 {
		return len(c.FirstSlots)
	}
	wanted, _ := setting.Parse(c.Envs)
	if wanted.Shards > 0 {
		return wanted.Shards
	}
	shards := 1
	for 2*shards <= min(reconcile.Processors(state, s.Tracker)/2, int(c.PartitionCount), maxFirstShards) {
		shards *= 2
	}
	return shards
}

// maxFirstShards caps the default number of shards. Each costs a raft group and a database per
// replica, which is wasted if the table stays small.
const maxFirstShards = 64

// candidates returns the nodes that can take new replicas, with their current replica and leader counts. A
// shard's first replica is its preferred leader, and is counted as the leader even if no election has taken
// place yet. A node is excluded if it was restarted with an empty directory and is waiting for its old disk to
// return.
func (s *Service) candidates(state *catalog.State) []placement.Node {
	held, leads := roomOfDropped(state), map[int64]int{}
	for _, t := range state.Tables() {
		if !t.Live() {
			continue
		}
		for i := range t.Shards {
			for j, r := range t.Shards[i].Replicas {
				held[r.NodeID]++
				if j == 0 {
					leads[r.NodeID]++
				}
			}
		}
	}
	var out []placement.Node
	impaired := s.Tracker.Network(state).Impaired
	for _, n := range state.Nodes() {
		if n.State == catalog.NodeActive && s.Tracker.Alive(n.ID) && s.Predecessor(state, n) == nil {
			out = append(out, placement.Node{ID: n.ID, Zone: n.Zone, Replicas: held[n.ID], Leaders: leads[n.ID], Impaired: !impaired[n.ID].IsZero()})
		}
	}
	return out
}
