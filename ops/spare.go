package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/plural"
)

// MetaGroup is the Group.Name of the meta servers' own raft group.
const MetaGroup = "meta"

// minRedundantVoters is the size of the smallest group that keeps its quorum when one voter fails.
const minRedundantVoters = 3

// Group describes the voters of a raft group, either a shard or the meta servers, for quorum calculations.
// Its methods are the single place that decides whether a group can spare a replica. Only voters that have
// caught up count, since a replica cannot help to commit a write while it lacks the preceding entries.
type Group struct {
	Name   string // such as users.3, or MetaGroup
	Wanted int    // the number of voters that it should have
	Voters []Voter
}

// Voter is a voting member of a Group.
type Voter struct {
	ID       int64
	CaughtUp bool
	Node     string // its address, if known
	Trouble  string // why it has not caught up, as a clause
}

// others returns the number of voters other than replicaID, and how many of them have caught up.
func (g Group) others(replicaID int64) (all, caughtUp int) {
	for _, v := range g.Voters {
		if v.ID == replicaID {
			continue
		}
		if all++; v.CaughtUp {
			caughtUp++
		}
	}
	return all, caughtUp
}

// CanRemove reports whether the group could keep committing if the replica were removed from its membership.
func (g Group) CanRemove(replicaID int64) bool {
	all, caughtUp := g.others(replicaID)
	return 2*caughtUp > all
}

// CanStop reports whether the group could keep committing while the replica is down but still a member.
func (g Group) CanStop(replicaID int64) bool {
	_, caughtUp := g.others(replicaID)
	return 2*caughtUp > len(g.Voters)
}

// Need records that a raft group would lose its quorum without a particular server.
type Need struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	Why   string `json:"why"`
	// Always is set if the group is configured to be so small that it can never spare a replica. Waiting does
	// not help in that case.
	Always bool `json:"always"`
}

// Needs lists the voters that cannot be stopped now without losing the quorum. Voters with an unknown address
// are skipped.
func (g Group) Needs() (needs []Need) {
	for _, v := range g.Voters {
		if v.Node == "" || g.CanStop(v.ID) {
			continue
		}
		need := Need{Group: g.Name, Node: v.Node, Always: max(g.Wanted, len(g.Voters)) < minRedundantVoters}
		var reasons []string
		if len(g.Voters) < minRedundantVoters {
			reasons = append(reasons, "it has only "+plural.Count(len(g.Voters), "voting replica"))
		}
		for _, other := range g.Voters {
			if other.ID != v.ID && !other.CaughtUp && !slices.Contains(reasons, other.Trouble) {
				reasons = append(reasons, other.Trouble)
			}
		}
		need.Why = strings.Join(reasons, "; ")
		needs = append(needs, need)
	}
	return needs
}

// Blocking returns the first Need in the list that is temporary, so that waiting may resolve it. It returns nil
// if there is none.
func Blocking(needs []Need) *Need {
	if at := slices.IndexFunc(needs, func(n Need) bool { return !n.Always }); at >= 0 {
		return &needs[at]
	}
	return nil
}

// String explains why the server cannot be stopped yet.
func (n Need) String() string {
	group := "shard " + n.Group
	if n.Group == MetaGroup {
		group = "the meta group"
	}
	return fmt.Sprintf("%s cannot spare %s: %s", group, n.Node, n.Why)
}

// placedReport is a replica's report together with the address of the server that sent it.
type placedReport struct {
	*arion.ReplicaReport
	node string
}

// reportsOf collects the reports of a table's replicas, keyed by shard.
func reportsOf(table int32, nodes []*Node) map[int32][]placedReport {
	shards := map[int32][]placedReport{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.TableID == table && r.State != arion.ReplicaState_KEPT {
				shards[r.Shard] = append(shards[r.Shard], placedReport{r, n.Advertised()})
			}
		}
	}
	return shards
}

// GroupsOf builds a Group for each shard of table t from two successive sets of node reports. The same set may
// be passed twice. A replica counts as caught up if, in the later set, it has applied everything that its leader
// had applied in the earlier set.
//
// GroupsOf is used when no meta leader can provide this information. That is the case for the meta servers' own
// group, which is reported as table 0, and when the meta servers do not support the node.needed command.
func GroupsOf(t Table, before, now []*Node) (groups []Group) {
	earlier, present := reportsOf(t.ID, before), reportsOf(t.ID, now)
	for _, shard := range slices.Sorted(maps.Keys(present)) {
		g := Group{Name: fmt.Sprintf("%s.%d", t.Name, shard), Wanted: t.Replicas}
		if t.ID == 0 {
			g.Name = MetaGroup
		}
		g.Voters = votersOf(t.Replicas, cmp.Or(leaderOf(earlier[shard]), leaderOf(present[shard])), present[shard])
		groups = append(groups, g)
	}
	return groups
}

// leaderOf returns the report of the leader with the highest term, or nil.
func leaderOf(reports []placedReport) (leader *arion.ReplicaReport) {
	for _, r := range reports {
		if leads(r.ReplicaReport) && (leader == nil || r.Term > leader.Term) {
			leader = r.ReplicaReport
		}
	}
	return leader
}

// votersOf lists the voters of a raft group, and determines which of them have caught up by comparing each
// replica's report with the leader's report. The leader's report may be nil. A voter that has not responded gets
// a negative id. If the leader does not list the group's members, the "wanted" argument is used as the number of
// voters.
func votersOf(wanted int, leader *arion.ReplicaReport, reports []placedReport) (voters []Voter) {
	if leader != nil && len(leader.Members) > 0 {
		voting := slices.DeleteFunc(slices.Clone(leader.Members), func(m *arion.ReplicaMember) bool { return !m.Voting })
		wanted, reports = len(voting), slices.DeleteFunc(slices.Clone(reports), func(r placedReport) bool {
			return !slices.ContainsFunc(voting, func(m *arion.ReplicaMember) bool { return m.ReplicaID == r.ReplicaID })
		})
	}
	for _, r := range reports {
		v := Voter{ID: r.ReplicaID, Node: r.node}
		switch {
		case r.State != arion.ReplicaState_SERVING:
			v.Trouble = fmt.Sprintf("the replica on %s is %s", r.node, strings.ToLower(r.State.String()))
		case leader == nil || r.LeaderReplicaID == 0:
			v.Trouble = fmt.Sprintf("the replica on %s has no known leader", r.node)
		case r.AppliedIndex < leader.AppliedIndex:
			v.Trouble = fmt.Sprintf("the replica on %s is catching up: %s", r.node, Lag{Entries: leader.AppliedIndex - r.AppliedIndex})
		default:
			v.CaughtUp = true
		}
		voters = append(voters, v)
	}
	for len(voters) < wanted {
		voters = append(voters, Voter{ID: -int64(len(voters)) - 1, Trouble: "a server does not respond"})
	}
	return voters
}
