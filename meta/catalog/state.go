package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
)

// State is the catalog after some command. It is immutable; the zero value is not usable, see New.
type State struct {
	// Index of the last applied command.
	Index uint64
	// Version is the index of the last command that changed what replica servers must know: assignments, table settings,
	// addresses. VersionFor tells which of these changes a node needs.
	Version uint64
	// Edited is the index of the last successful command other than ConfirmLeaders, whose
	// information any meta leader can gather again. It tells whether a copy of the catalog is out
	// of date.
	Edited   uint64
	Settings Settings

	// States share what follows: a command copies what it changes, and nothing else.
	tables   []*Table         // in the order of tableIDs
	tableIDs []int32          // ascending
	names    map[string]int32 // of live tables
	nodes    map[int64]*Node
	metas    map[uint64]Meta // by replica id in the metas' own group
	purged   map[int64]int32 // tables that are no more, number to id

	history []Era
	events  []Event
	rules   *acl.Rules // nil: nobody but root may do anything
	plans   map[string]string
	modules map[string]string
	// Derived from the above, and not in a snapshot.
	byAddress []*Node         // all nodes
	replaced  []*Node         // those in state NodeReplaced
	shares    map[int64]share // by node id
	audited   []AuditedTable  // by id
	broadcast uint64          // Version of the last change that concerned every node

	// before is the state to which a command is being applied; nil afterwards.
	before *State
	// base is the difference between Index and the raft index. It is zero until a disaster
	// recovery: a re-formed meta group starts a new log, but the versions that nodes see must keep
	// rising.
	base uint64
}

// New returns the state of a cluster that never saw a command.
func New() *State {
	return &State{
		Settings: Settings{Level: LevelSteady, NextTableID: 1, Options: map[string]int64{}},
		shares:   map[int64]share{},
		names:    map[string]int32{},
		nodes:    map[int64]*Node{},
		metas:    map[uint64]Meta{},
		purged:   map[int64]int32{},
		modules:  map[string]string{},
		plans:    map[string]string{},
	}
}

// Apply runs the command with raft index index on s and returns the state after it. s stays as it is. A refused command
// changes nothing but the index.
func (s *State) Apply(index uint64, c Command) (*State, Result) {
	next := new(*s)
	next.Index, next.before = index+s.base, s
	r := c.apply(next)
	next.before = nil
	if r.Code != fault.OK {
		refused := *s
		refused.Index = index + s.base
		return &refused, r
	}
	if _, observed := unwrap(c).(*ConfirmLeaders); !observed {
		next.Edited = next.Index
	}
	return next, r
}

// Table returns the table with this id, dropped ones included, or nil.
func (s *State) Table(id int32) *Table {
	if at, found := slices.BinarySearch(s.tableIDs, id); found {
		return s.tables[at]
	}
	return nil
}

// TableNamed returns the live table of this name, or nil. Dropped tables gave their name away.
func (s *State) TableNamed(name string) *Table {
	id, ok := s.names[name]
	if !ok {
		return nil
	}
	return s.Table(id)
}

// Node returns the node with this id, or nil.
func (s *State) Node(id int64) *Node { return s.nodes[id] }

// AddressOf returns the RPC address of a replica or meta server, for messages. If the catalog does
// not know the server, it returns the id in hexadecimal.
func (s *State) AddressOf(nodeID int64) string {
	if n := s.Node(nodeID); n != nil {
		return n.RPCAddress
	}
	for _, m := range s.LiveMetas() {
		if m.NodeID == nodeID {
			return m.Address
		}
	}
	return fmt.Sprintf("%016x", nodeID)
}

// Meta returns what is recorded of the meta server with this replica id in the metas' group; zero if nothing is.
func (s *State) Meta(replicaID uint64) Meta { return s.metas[replicaID] }

// Metas returns the recorded meta servers, removed ones included, by replica id. Do not change it.
func (s *State) Metas() map[uint64]Meta { return s.metas }

// Tables returns all tables in ascending id order. Do not change the slice.
func (s *State) Tables() []*Table { return slices.Clip(s.tables) }

// Nodes returns all nodes ordered by rpc address, then id. Do not change the slice.
func (s *State) Nodes() []*Node { return slices.Clip(s.byAddress) }

// ReplacedAt returns the nodes whose address another one has taken.
func (s *State) ReplacedAt(addr string) []*Node {
	var out []*Node
	for _, n := range s.replaced {
		if n.RPCAddress == addr {
			out = append(out, n)
		}
	}
	return out
}

// Shard returns a shard of a table, dropped ones included, or nil. Do not change it.
func (s *State) Shard(tableID, index int32) *Shard {
	t := s.Table(tableID)
	if t == nil || index < 0 || int(index) >= len(t.Shards) {
		return nil
	}
	return &t.Shards[index]
}

// holding returns one of the shards, of dropped tables too, of which the catalog has a replica on a node.
func (s *State) holding(nodeID int64) (t *Table, index int, holds bool) {
	for _, id := range s.TablesOn(nodeID) {
		t := s.Table(id)
		for i := range t.Shards {
			if _, on := t.Shards[i].On(nodeID); on {
				return t, i, true
			}
		}
	}
	return nil, 0, false
}

// editTable puts a private copy of the table into s and returns it. Only Apply's commands call it, on the next state.
//
// Envs and the elements of Shards may be changed in place. Routes and the slices inside a Shard are
// still shared and must be cloned first. Pointers to the table or its shards that were taken before
// the call refer to the old, immutable table.
func (s *State) editTable(id int32) *Table {
	t := *s.Table(id)
	t.Envs = maps.Clone(t.Envs)
	t.Shards = slices.Clone(t.Shards)
	s.setTable(&t)
	return &t
}

// ownTables makes s.tables private to the command being applied. It copies only while the array is
// still that of the previous state, since one command may edit thousands of tables.
func (s *State) ownTables() {
	if len(s.tables) == 0 || len(s.before.tables) > 0 && &s.tables[0] == &s.before.tables[0] {
		s.tables = slices.Clone(s.tables)
	}
}

// setTable adds a table, or replaces the one with its id.
func (s *State) setTable(t *Table) {
	s.ownTables()
	at, found := slices.BinarySearch(s.tableIDs, t.ID)
	if found {
		s.tables[at] = t
		return
	}
	s.tables, s.tableIDs = slices.Insert(s.tables, at, t), slices.Insert(slices.Clip(s.tableIDs), at, t.ID)
}

func (s *State) deleteTable(id int32) {
	s.ownTables()
	at, _ := slices.BinarySearch(s.tableIDs, id)
	s.tables, s.tableIDs = slices.Delete(s.tables, at, at+1), slices.Delete(slices.Clone(s.tableIDs), at, at+1)
	s.followAudit(s.before.Table(id), nil)
}

// editNames returns a private copy of the names, as editTable does of a table.
func (s *State) editNames() map[string]int32 {
	s.names = maps.Clone(s.names)
	return s.names
}

// setNodes adds nodes, or replaces those with their ids.
func (s *State) setNodes(nodes ...*Node) {
	s.nodes = maps.Clone(s.nodes)
	for _, n := range nodes {
		s.nodes[n.ID] = n
	}
	s.sortNodes()
}

func (s *State) deleteNode(id int64) {
	s.nodes, s.shares = maps.Clone(s.nodes), maps.Clone(s.shares)
	delete(s.nodes, id)
	delete(s.shares, id)
	s.sortNodes()
}

// sortNodes rebuilds the lists that are derived from s.nodes, in new arrays, since earlier states
// share the old ones.
func (s *State) sortNodes() {
	s.byAddress = slices.SortedFunc(maps.Values(s.nodes), func(a, b *Node) int {
		return cmp.Or(strings.Compare(a.RPCAddress, b.RPCAddress), cmp.Compare(a.ID, b.ID))
	})
	s.replaced = nil
	for _, n := range s.byAddress {
		if n.State == NodeReplaced {
			s.replaced = append(s.replaced, n)
		}
	}
}

// load installs the tables of a state that comes from a snapshot or a Draft, and builds the lookup
// structures. Which nodes the latest changes concerned is not stored, so every node has to catch up
// to s.Version.
func (s *State) load(tables map[int32]*Table) {
	s.tables, s.tableIDs = nil, slices.Sorted(maps.Keys(tables))
	s.names, s.shares, s.broadcast = map[string]int32{}, map[int64]share{}, s.Version
	for _, id := range s.tableIDs {
		t := tables[id]
		s.tables = append(s.tables, t)
		if t.Live() {
			s.names[t.Name] = id
		}
		for node := range nodesOf(t.Shards) {
			s.shares[node] = share{tables: append(s.shares[node].tables, id)}
		}
	}
	s.sortNodes()
	s.findAudited()
}
