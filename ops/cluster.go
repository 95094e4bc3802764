// Package ops interprets what the servers of a cluster report: health problems, table sizes,
// request rates, hot spots and the progress of background jobs. It does no I/O. Package client/admin
// collects the reports, and the shell and the web console present the results.
//
// A [Cluster] is a snapshot, called a look in this package. Counters and histograms are cumulative,
// so functions that compute rates or latencies take two snapshots, before and now. [Findings] runs
// the health checks and [Summary] condenses them to a sentence. Snapshots may be incomplete, since
// they matter most when servers are down.
//
// The package also defines reports that servers send as JSON, such as [Traffic], [Event] and
// [NodeList]. Their tags are part of the protocol between servers and tools.
package ops

import (
	"cmp"
	"iter"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops/metrics"
)

// Cluster is what the servers of a cluster told at one moment. What was not asked for,
// or not answered, is absent.
type Cluster struct {
	At      time.Time
	Metas   []*Server // those that vote
	Nodes   []*Node   // nil = not known
	Err     error     // why Nodes is not known
	Limited bool      // the caller has rights on single tables only: nothing is known but those
	Tables  []Table   // the available ones
	Shards  []Shard   // of all tables, as the meta servers see them; nil = not known

	DroppedTables map[int32]string  // names by id
	NoRepair      string            // the meta level, if it forbids repair
	Troubles      map[string]string // what each unhealthy shard lacks and waits for, by its name
	Progress      []Progress        // of the shards that do not commit or have replicas behind; nil = not known
	Zones         map[string]string // of the nodes that have one, by address
	HotKeys       map[string]string // by table, the hash key behind its Overload; only Admin.Doctor asks for them
	Queries       []QueryCost       // the costliest first; only Admin.Doctor asks for them
	IndexUses     []IndexUse        // likewise; nil unless all nodes have answered
	Topology      Topology
	MetaLeader    string
	Imbalance     Imbalance
	Unreported    string // why the meta servers do not know yet how nodes and shards are
	Refusals      []Refusal
	Drains        []Job
	Backups       []plan.Status
	Coverage      *plan.Coverage // nil = not known
	Unprotected   []plan.Unprotected
	Stuck         []Stuck
	StuckErr      error // why it is not known which shards are stuck

	Unexamined []Unexamined // the questions that have failed, and have no error of their own above

	PurgeObstacles []PurgeObstacle // only asked for if there are dropped tables

	TroubleCodes map[string]TroubleCode // by the keys of Troubles
}

// Server is a meta or replica server. It is queried with several calls, so it can have both an Err
// and valid data. Metrics.At is zero if the server was not scraped.
type Server struct {
	Addr    string
	Err     error  // why it does not tell about itself, or not all
	Idle    string // of a meta server that answers: why it takes no part, as it says itself
	Metrics metrics.Set
	// Unresolved is true of a meta server if Err is a failure to look up its host name.
	Unresolved bool
	// Settings are its values by name, such as raft.tick; nil if they are not known.
	Settings map[string]string
	// Overdue is its background work that keeps failing or does not run.
	Overdue []OverdueTask
	// Unexamined has the questions to it that have failed without setting Err.
	Unexamined []Unexamined
}

// Node is a replica server. Addr and Alive come from the meta servers, and the rest from the node
// itself. A dead node is not asked, so it has neither data nor an Err.
type Node struct {
	Server
	Alive    bool // as the meta servers see it
	Version  string
	At       time.Time // of what it told of its replicas
	Latency  time.Duration
	Replicas []*arion.ReplicaReport
	// The room on its disks, in bytes.
	Capacity, Free int64
	Disks          []Disk
	// Name is the address that it advertises, if that is known. Addr has the IP address of a host name.
	Name string
}

// Advertised returns the address by which the meta servers' reports, such as shards and zones, name the node.
// Advised commands use it too, since the IP address may have passed to another server by the time that they are run.
func (n *Node) Advertised() string { return cmp.Or(n.Name, n.Addr) }

// Has reports whether addr is either form of the node's address.
func (n *Node) Has(addr string) bool { return addr == n.Addr || addr == n.Advertised() }

// State returns "dead" if the meta servers consider the node dead, "silent" if they do not but a
// query to it failed, and otherwise "alive".
func (n *Node) State() string {
	switch {
	case !n.Alive:
		return "dead"
	case n.Err != nil:
		return "silent"
	}
	return "alive"
}

// Leaders counts the replicas that lead their shard.
func Leaders(replicas []*arion.ReplicaReport) (count int) {
	for _, r := range replicas {
		if leads(r) {
			count++
		}
	}
	return count
}

// leads reports whether a replica believes that it is the leader. A deposed leader may still do so.
func leads(r *arion.ReplicaReport) bool {
	return r.LeaderReplicaID != 0 && r.LeaderReplicaID == r.ReplicaID
}

// Table is a table and where the meta servers say its shards are. On a cluster of Pegasus
// each partition is a shard.
type Table struct {
	ID         int32
	Name       string
	Model      string // records, ordered or bins
	KeyOrder   string // of an ordered table: hierarchical or natural
	Partitions int    // by which clients address it
	Replicas   int    // wanted of each shard
	Places     []Placement
	PlacesErr  error // why they are not known

	// CountChanging is set until all shards have reached a new number of replicas.
	CountChanging bool

	LeaderZones []string // that it prefers for its leaders

	PausedTo []string // meta servers of each cluster to which its duplication is paused
	// IdleArchive is its changes.archive if nothing goes there, because it keeps no changes.
	IdleArchive string
	Archive     string    // its changes.archive, if changes do go there
	Created     time.Time // zero if it is not known
	// RouteID is the id that clients use, which exceeds ID after a doubling or a swap. It is 0 if it is not known.
	RouteID int32
}

// Placement is where a shard lives, or a partition as clients see it.
type Placement struct {
	Index     int
	Leader    string // empty = none
	Followers []string
	Replicas  int // wanted

	FormerLeader string // the last leader known, if it serves no longer and Leader is therefore empty
	// CountChanging is set while it may have fewer voters than Replicas, and so a smaller majority.
	CountChanging bool
}

// PlacementsOf picks the shards of t from those of all tables and returns their placement. A leader
// that serves no longer becomes the FormerLeader, unless the followers can elect another by themselves:
// the moment between two leaders is not an outage.
func PlacementsOf(t *Table, shards []Shard) (places []Placement) {
	for _, s := range shards {
		if !s.Of(t.ID) {
			continue
		}
		p := Placement{Index: s.Number(), Leader: s.Leader, Followers: s.Followers, Replicas: t.Replicas, CountChanging: t.CountChanging}
		// The former leader is a member too, even if fewer replicas are wanted by now.
		members := max(t.Replicas, len(s.Followers)+1)
		if s.Leaderless() && len(s.Followers) <= members/2 {
			p.Leader, p.FormerLeader = "", s.Leader
		}
		places = append(places, p)
	}
	return places
}

// Whole tells whether it has a leader and all of its replicas.
func (p Placement) Whole() bool { return p.Leader != "" && len(p.Followers)+1 >= p.Replicas }

// Writable reports whether there is a leader and a majority of the wanted replicas. While the replica
// count changes, raft counts other members than the wanted ones, and a leader proves their majority.
func (p Placement) Writable() bool {
	return p.Leader != "" && (p.CountChanging || len(p.Followers)+1 > p.Replicas/2)
}

// Health counts the places with all replicas, with a leader and a majority, and
// with a leader.
func Health(places []Placement) (whole, writable, readable int) {
	for _, p := range places {
		if p.Whole() {
			whole++
		}
		if p.Writable() {
			writable++
		}
		if p.Leader != "" {
			readable++
		}
	}
	return whole, writable, readable
}

// Held counts replicas of a node.
type Held struct{ Leaders, Followers int }

// HeldIn picks the node's entry from a result of HeldBy. On a cluster of Pegasus, that has IP addresses.
func (n *Node) HeldIn(all map[string]Held) Held { return cmp.Or(all[n.Advertised()], all[n.Addr]) }

// HeldBy counts the replicas of each node, by address, from the placement that the meta servers
// know. Unlike Sizes it needs no answer from the nodes.
func HeldBy(tables []Table) map[string]Held {
	nodes := map[string]Held{}
	for _, t := range tables {
		for _, p := range t.Places {
			if leader := cmp.Or(p.Leader, p.FormerLeader); leader != "" {
				h := nodes[leader]
				h.Leaders++
				nodes[leader] = h
			}
			for _, follower := range p.Followers {
				h := nodes[follower]
				h.Followers++
				nodes[follower] = h
			}
		}
	}
	return nodes
}

// Refusal describes a replica server that holds data but does not accept the meta servers' catalog,
// or that started empty and is given no replicas while its disk may still come back.
type Refusal struct {
	Addr string
	What string // "waits", or how it is refused
	Why  string
}

// Stuck is a shard that cannot choose a leader by itself.
type Stuck struct {
	Table, Shard int32
	Reason       string
}

// servers yields every node and meta server with its Finding.Subject.
func (c *Cluster) servers() iter.Seq2[string, *Server] {
	return func(yield func(string, *Server) bool) {
		for _, n := range c.Nodes {
			if !yield("node "+n.Addr, &n.Server) {
				return
			}
		}
		for _, m := range c.Metas {
			if !yield("meta "+m.Addr, m) {
				return
			}
		}
	}
}

// metricsOf returns the nodes' metrics by address. A node that is missing or was not scraped yields
// a Set whose At is zero.
func metricsOf(nodes []*Node) map[string]metrics.Set {
	sets := map[string]metrics.Set{}
	for _, n := range nodes {
		sets[n.Addr] = n.Metrics
	}
	return sets
}
