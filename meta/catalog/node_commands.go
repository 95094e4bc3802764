package catalog

import (
	"maps"

	"github.com/arionkv/arion/idl/arion/fault"
)

// SetLevel changes what the meta server may do by itself. Result.Value is the level before.
type SetLevel struct{ Level Level }

func (c *SetLevel) fields(f *codec) { f.values((*int32)(&c.Level)) }
func (c *SetLevel) apply(s *State) Result {
	old := s.Settings.Level
	if !c.Level.Valid() {
		return Result{Code: fault.Invalid, Value: int64(old), Hint: "unknown level"}
	}
	s.Settings.Level = c.Level
	return Result{Value: int64(old)}
}

// NameCluster records the cluster's name, which the first leader takes from its configuration. From
// then on nodes are judged by the recorded name, and it cannot be changed.
type NameCluster struct{ Name string }

func (c *NameCluster) fields(f *codec) { f.values(&c.Name) }
func (c *NameCluster) apply(s *State) Result {
	if s.Settings.ClusterName != "" && s.Settings.ClusterName != c.Name {
		return refuse(fault.WrongState, "the cluster is called %q", s.Settings.ClusterName)
	}
	if !validText(c.Name) {
		return refuse(fault.Invalid, "not a cluster name: %q", c.Name)
	}
	s.Settings.ClusterName = c.Name
	s.changedForAll()
	return Result{}
}

// RegisterNode records a replica server, or its new life and addresses.
//
// Former makes the command a compare-and-swap on the node's life: of two processes that start from
// copies of one directory and register concurrently, only one succeeds. Node.State is ignored; a
// known node keeps its state unless it had been replaced.
type RegisterNode struct {
	Node     Node
	Former   int64 // life that was recorded when the proposer judged this one; 0: none
	Outdated bool  // the node runs on an older copy of its directory
}

func (c *RegisterNode) fields(f *codec) {
	c.Node.registration(f)
	f.values(&c.Former, &c.Outdated)
}

// check validates a registration without changing s. A node is bound to the first certificate name
// that it presents, so another server cannot register under its id.
func (c *RegisterNode) check(s *State) Result {
	n, old := c.Node, s.nodes[c.Node.ID]
	switch {
	case n.ID == 0 || n.RPCAddress == "" || tooLong(&n):
		return refuse(fault.Invalid, "a node needs an id and addresses of at most %d bytes", MaxAddressLen)
	case old != nil && old.Position.Life != c.Former:
		return refuse(fault.WrongState, "node %x has restarted in the meantime", n.ID)
	case old != nil && old.Cert != "" && old.Cert != n.Cert:
		return refuse(fault.Denied, "node %x is registered with the certificate of %q, not %q", n.ID, old.Cert, n.Cert)
	case n.ReleaseLevel < s.Settings.ReleaseLevel:
		return refuse(fault.Inconsistent,
			"the cluster is at release level %d, but version %s only supports level %d: start the server with the newer release",
			s.Settings.ReleaseLevel, n.Version, n.ReleaseLevel)
	case old == nil && len(s.nodes) >= MaxNodes:
		return refuse(fault.LimitExceeded,
			"the limit of %d nodes has been reached; remove dead nodes with node forget", len(s.nodes))
	}
	if holder := s.certHolder(&n); old == nil && holder != nil {
		return refuse(fault.Inconsistent, "the certificate of %q belongs to the server at %s: issue this server its "+
			"own certificate "+
			"with `arion cert node`, or run `node forget` for the other server if it is permanently gone", n.Cert,
			holder.RPCAddress)
	}
	return Result{}
}

func (c *RegisterNode) apply(s *State) Result {
	if r := c.check(s); r.Code != fault.OK {
		return r
	}
	n, old := c.Node, s.nodes[c.Node.ID]
	n.State = NodeActive
	if old != nil {
		n.Taken = old.Taken
		if old.State != NodeReplaced {
			n.State = old.State // a drain outlasts restarts, until somebody resumes the node
		}
	}
	if old == nil || old.State == NodeReplaced || old.RPCAddress != n.RPCAddress || old.RaftAddress != n.RaftAddress || old.GossipAddress != n.GossipAddress {
		s.changedForAll() // that a node has started again concerns nobody else
	}
	s.supersede(&n)
	s.setNodes(&n)
	if c.Outdated {
		s.outdate(n.ID)
	}
	return Result{}
}

func tooLong(n *Node) bool {
	for _, a := range []string{n.RPCAddress, n.RaftAddress, n.GossipAddress, n.Version, n.Zone, n.Cert} {
		if len(a) > MaxAddressLen {
			return true
		}
	}
	return false
}

// supersede marks every other node with n's RPC address as replaced. The node id is stored in the
// data directory, so a new id at an old address means that the old directory is missing. The disk
// may only be unmounted: if the old node registers again, it supersedes n in turn.
func (s *State) supersede(n *Node) {
	for _, o := range s.Nodes() {
		if o.ID != n.ID && o.RPCAddress == n.RPCAddress && o.State != NodeReplaced {
			gone := *o
			gone.State, gone.AwaySinceUnixSec = NodeReplaced, n.RegisteredUnixSec
			s.setNodes(&gone)
		}
	}
}

// certHolder returns a node that uses n's certificate name at a different address, or nil. Nodes at
// the same address do not count: a server with a replaced disk has a new node id but keeps its
// certificate.
func (s *State) certHolder(n *Node) *Node {
	for _, o := range s.Nodes() {
		if n.Cert != "" && o.Cert == n.Cert && o.RPCAddress != n.RPCAddress {
			return o
		}
	}
	return nil
}

// SetNodeState records that a node is to be drained, relieved of its leaders, or used again. It
// moves nothing itself; the reconciler does. Only RegisterNode enters and leaves NodeReplaced.
type SetNodeState struct {
	NodeID int64
	State  NodeState
}

func (c *SetNodeState) fields(f *codec) { f.values(&c.NodeID, (*uint8)(&c.State)) }
func (c *SetNodeState) apply(s *State) Result {
	n := s.nodes[c.NodeID]
	switch {
	case n == nil:
		return refuse(fault.NotFound, "no node %x", c.NodeID)
	case n.State == NodeReplaced:
		return refuse(fault.WrongState, "node %x has been replaced by another node at the same address", c.NodeID)
	case c.State != NodeActive && c.State != NodeDraining && c.State != NodeRelieved:
		return refuse(fault.Invalid, "unknown state %d", c.State)
	}
	changed := *n
	changed.State = c.State
	s.setNodes(&changed)
	return Result{}
}

// NoteAway records since when a node is silent, so that the delay of repairs does not start over with each change of the
// meta leader. 0: it is back.
type NoteAway struct{ NodeID, UnixSec int64 }

func (c *NoteAway) fields(f *codec) { f.values(&c.NodeID, &c.UnixSec) }
func (c *NoteAway) apply(s *State) Result {
	n := s.nodes[c.NodeID]
	if n == nil || c.UnixSec < 0 {
		return refuse(fault.NotFound, "no node %x", c.NodeID)
	}
	changed := *n
	changed.AwaySinceUnixSec = c.UnixSec
	s.setNodes(&changed)
	return Result{}
}

// ForgetNode removes a node that holds nothing. Should it live and come back, it registers anew.
type ForgetNode struct{ NodeID int64 }

func (c *ForgetNode) fields(f *codec) { f.values(&c.NodeID) }
func (c *ForgetNode) apply(s *State) Result {
	if s.nodes[c.NodeID] == nil {
		return refuse(fault.NotFound, "no node %x", c.NodeID)
	}
	if t, i, holds := s.holding(c.NodeID); holds {
		return refuse(fault.WrongState, "node %x holds a replica of %d.%d", c.NodeID, t.ID, i)
	}
	s.deleteNode(c.NodeID)
	s.changedForAll()
	return Result{}
}

// SetOption overrides a cluster setting, or removes the override if Value is negative. Only the
// proposer checks that the setting exists, because applying a command must give the same result in
// builds that know different settings.
type SetOption struct {
	Name  string
	Value int64
}

func (c *SetOption) fields(f *codec) { f.values(&c.Name, &c.Value) }
func (c *SetOption) apply(s *State) Result {
	if !validText(c.Name) {
		return refuse(fault.Invalid, "not a valid setting name: %q", c.Name)
	}
	options := maps.Clone(s.Settings.Options)
	options[c.Name] = c.Value
	if c.Value < 0 {
		delete(options, c.Name)
	}
	if len(options) > MaxOptions {
		return refuse(fault.Invalid, "at most %d settings can differ from their defaults", MaxOptions)
	}
	s.Settings.Options = options
	return Result{}
}

// LeaderEvent says that a replica led a shard in a term.
type LeaderEvent struct {
	TableID, Shard  int32
	Term, ReplicaID int64
}

// ConfirmLeaders records the shard leaders that the meta leader has observed, at most one per term.
// Events from older terms or about non-members are ignored; Result.Value counts the rest. The
// catalog's version does not change, since no node's assignments do.
type ConfirmLeaders struct{ Events []LeaderEvent }

func (c *ConfirmLeaders) fields(f *codec) {
	list(f, &c.Events, 4, func(e *LeaderEvent, f *codec) { f.values(&e.TableID, &e.Shard, &e.Term, &e.ReplicaID) })
}

func (c *ConfirmLeaders) apply(s *State) Result {
	if len(c.Events) > maxLeaderEvents {
		return refuse(fault.Invalid, "more than %d leaders in one command", maxLeaderEvents)
	}
	edited := map[int32]*Table{} // a table is copied once per command, however many of its shards moved
	var taken int64
	for _, v := range c.Events {
		p := s.Shard(v.TableID, v.Shard)
		if p == nil || v.Term < p.Term || v.Term == p.Term && p.Leader != 0 {
			continue
		}
		if _, ok := p.Find(v.ReplicaID); !ok {
			continue
		}
		if edited[v.TableID] == nil {
			edited[v.TableID] = s.editTable(v.TableID)
		}
		p = &edited[v.TableID].Shards[v.Shard]
		p.Term, p.Leader = v.Term, v.ReplicaID
		taken++
	}
	return Result{Value: taken}
}
