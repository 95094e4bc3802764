package reconcile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// scene is one round of the planner. It begins with a healthy table on nodes 1 to 3 of 4, led by
// node 1; a test changes one thing and looks at the plan.
type scene struct {
	*world
	in     Input
	report func(*track.View) // changes what is known of each shard
}

func newScene(t *testing.T, shards int) *scene {
	w := newWorld(t, 1, 4)
	w.create("t", slices.Repeat([][]int64{{1, 2, 3}}, shards))
	return &scene{world: w, report: func(*track.View) {}, in: Input{
		NowUnixSec: w.now, Knobs: Knobs{RepairDelay: time.Minute, CopiesPerNode: 9, Copies: 9, BalanceMoves: 9},
		Resting: func() bool { return true },
		Waited:  func(int32, int32, splitStage) time.Duration { return 0 },
	}}
}

func (s *scene) Shard(t *catalog.Table, index int32) track.View {
	v := s.world.Shard(t, index)
	s.report(&v)
	return v
}

// steps describes the plan: commands by their type, then requests to leaders.
func (s *scene) steps() string {
	p, words := planOnce(s.s, s, s.in), []string{}
	for _, c := range p.Commands {
		words = append(words, reflect.TypeOf(c).Elem().Name())
	}
	for _, c := range p.Changes {
		words = append(words, fmt.Sprint(c.Op, ":", c.Replica.ID))
	}
	for _, m := range p.Moves {
		words = append(words, fmt.Sprint("lead:", m.To.ID))
	}
	return strings.Join(words, " ")
}

// event is something that happens to the first shard of a scene, or to all of it.
type event func(*scene)

func commits(c catalog.Command) event { return func(s *scene) { s.must(c) } }

func reports(edit func(*track.View)) event { return func(s *scene) { s.report = edit } }

func lags(replica int) event {
	return reports(func(v *track.View) { v.Replicas[replica-1].CaughtUp = false })
}

// raftHas makes replica 4 a member of the group, whatever the catalog says.
func raftHas(nodeID int64, voting bool) event {
	return func(s *scene) {
		g := s.groups[shardID{1, 0}]
		g.members = append(g.members, &arion.ReplicaMember{ReplicaID: 4, NodeID: nodeID, Voting: voting})
	}
}

func asksForSplits(s *scene) {
	s.must(&catalog.DoublePartitions{Name: "t", Count: 2 * s.s.Table(1).PartitionCount})
	for i := range s.s.Table(1).Shards {
		s.must(&catalog.SplitShard{TableID: 1, Shard: int32(i)})
	}
}

type rule struct {
	name   string
	events []event
	want   string // a regular expression for all of scene.steps
}

func checkRules(t *testing.T, shards int, rules []rule) {
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			s := newScene(t, shards)
			for _, happen := range r.events {
				happen(s)
			}
			require.Regexp(t, "^"+r.want+"$", s.steps())
		})
	}
}

// These are the rows of the table in meta/DESIGN.md, each with the conditions under which it waits.
func TestRulesOfMembership(t *testing.T) {
	var (
		add            = commits(&catalog.AddReplica{TableID: 1, NodeID: 4, Replaces: 1, Why: catalog.ForOperator})
		promote        = commits(&catalog.PromoteReplica{TableID: 1, ReplicaID: 4})
		cancel         = commits(&catalog.RemoveReplica{TableID: 1, ReplicaID: 4})
		grow           = commits(&catalog.SetReplicaCount{Name: "t", Count: 4})
		learner, voter = raftHas(4, false), raftHas(4, true)
	)
	retire := func(id int64) event { return commits(&catalog.RetireReplica{TableID: 1, ReplicaID: id}) }
	drain := func(id int64) event { return commits(&catalog.SetNodeState{NodeID: id, State: catalog.NodeDraining}) }
	twoLag := reports(func(v *track.View) { v.Replicas[1].CaughtUp, v.Replicas[2].CaughtUp = false, false })
	checkRules(t, 1, []rule{
		{"too few replicas", []event{grow}, "AddReplica"},
		{"too few, without a leader", []event{grow, reports(func(v *track.View) { v.LeaderUp = false })}, ""},
		{"too few, members unknown", []event{grow, reports(func(v *track.View) { v.Members = nil })}, ""},
		{"too few, young meta leader", []event{grow, func(s *scene) { s.in.Young = true }}, ""},
		{"too few, during a cut", []event{grow, asksForSplits, commits(&catalog.CutShard{TableID: 1})}, ""},
		{"too few, before a split", []event{grow, asksForSplits}, "AddReplica"},

		{"new", []event{add}, "ADD_NONVOTING:4"},
		{"new, not opened", []event{add, reports(func(v *track.View) { v.Replicas[3].Heard = false })}, ""},
		{"new, node away", []event{add, reports(func(v *track.View) { v.Replicas[3].NodeUp = false })}, ""},
		{"new, node drained", []event{add, drain(4)}, "RetireReplica"},
		{"learner", []event{add, learner}, "PROMOTE:4"},
		{"learner, before a split", []event{add, learner, asksForSplits}, "PROMOTE:4"},
		{"learner, not caught up", []event{add, learner, lags(4)}, ""},
		{"voter", []event{add, voter}, "PromoteReplica"},
		{"voter, too late to call off", []event{add, voter, drain(4)}, "PromoteReplica"},

		{"leader leaves", []event{add, voter, promote, retire(1)}, "lead:4"},
		{"leader leaves, its replacement is drained", []event{add, voter, promote, retire(1), drain(4)}, "lead:[23]"},
		{"leader leaves, a follower lags", []event{retire(1), lags(2)}, "lead:3"},
		{"follower leaves", []event{retire(3)}, "REMOVE:3"},
		{"learner leaves, whoever lags", []event{add, learner, retire(4), twoLag}, "REMOVE:4"},

		{"left-over voter", []event{add, voter, cancel}, "REMOVE:4"},
		{"left-over voter, needed for the quorum", []event{add, voter, cancel, twoLag}, ""},
		{"unknown member", []event{voter}, "AdoptReplica"},
		{"unknown member beside a known one", []event{raftHas(3, false)}, ""},
		{"unknown member does not block a change", []event{learner, retire(3)}, "REMOVE:3"},
	})
}

// Of twelve replicas on three nodes, three belong on the fourth.
func TestRulesOfBalancing(t *testing.T) {
	lively := commits(&catalog.SetLevel{Level: catalog.LevelLively})
	relieve := func(id int64) event { return commits(&catalog.SetNodeState{NodeID: id, State: catalog.NodeRelieved}) }
	moving := func(s *scene) { s.in.Resting = func() bool { return false } }
	onePerNode := func(s *scene) { s.in.Knobs.CopiesPerNode = 1 }
	otherLeaders := func(s *scene) { s.groups[shardID{1, 1}].leader, s.groups[shardID{1, 2}].leader = 2, 3 }
	cutAll := func(s *scene) {
		for i := range int32(4) {
			s.must(&catalog.CutShard{TableID: 1, Shard: i})
		}
	}
	checkRules(t, 4, []rule{
		{"steady", nil, ""},
		{"replicas before leaders", []event{lively}, "AddReplica AddReplica AddReplica"},
		{"limit of the cluster", []event{lively, func(s *scene) { s.in.Knobs.Copies = 2 }}, "AddReplica AddReplica"},
		{"limit of the source", []event{lively, onePerNode, func(s *scene) { s.join(5) }}, "AddReplica"},
		{"limit of the target", []event{lively, onePerNode, otherLeaders}, "AddReplica"},
		{"a replica lags", []event{lively, lags(3)}, "lead:2 lead:2"},
		{"a replica takes a snapshot", []event{lively, reports(func(v *track.View) {
			v.Replicas[2].CaughtUp, v.Replicas[2].Lag = false, &ops.Lag{Snapshot: true}
		})}, ""},
		{"shards are cut", []event{lively, moving, asksForSplits, cutAll}, ""},
		{"only leaders are uneven", []event{lively, relieve(4)}, "lead:[23] lead:[23]"},
		{"leaders are still on their way", []event{lively, relieve(4), moving}, ""},
		{"a relieved node hands over to those that follow", []event{relieve(1), lags(2)}, "lead:3 lead:3 lead:3 lead:3"},
	})
}

func TestLowerCountRemovesTheReplicaThatIsBehind(t *testing.T) {
	for _, behind := range []int{2, 3} {
		s := newScene(t, 1)
		s.must(&catalog.SetReplicaCount{Name: "t", Count: 2})
		lags(behind)(s)
		require.Equal(t, []catalog.Command{&catalog.RetireReplica{TableID: 1, ReplicaID: int64(behind)}}, planOnce(s.s, s, s.in).Commands)
	}
}
