package ops

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// Each letter is a voter: capital if it has caught up.
func TestWhichVotersAGroupCanSpare(t *testing.T) {
	for _, tc := range []struct {
		voters               string
		wanted               int
		stoppable, removable string
		always               bool
	}{
		{"A", 1, "", "", true},
		{"AB", 2, "", "AB", true},
		{"Ab", 2, "", "b", true},
		{"AB", 3, "", "AB", false},
		{"ABC", 3, "ABC", "ABC", false},
		{"ABc", 3, "c", "c", false},
		{"ABc", 2, "c", "c", false},
		{"Abc", 3, "", "", false},
		{"ABCd", 3, "d", "ABCd", false},
		{"ABCDe", 5, "ABCDe", "ABCDe", false},
		{"ABCde", 5, "de", "de", false},
	} {
		g := Group{Wanted: tc.wanted}
		for i, name := range strings.Split(tc.voters, "") {
			g.Voters = append(g.Voters, Voter{ID: int64(i), Node: name, CaughtUp: name < "a"})
		}
		stoppable, removable := tc.voters, ""
		for _, need := range g.Needs() {
			stoppable = strings.Replace(stoppable, need.Node, "", 1)
			require.Equal(t, tc.always, need.Always, "%+v", tc)
		}
		for _, v := range g.Voters {
			if g.CanRemove(v.ID) {
				removable += v.Node
			}
		}
		require.Equal(t, []string{tc.stoppable, tc.removable}, []string{stoppable, removable}, "%+v", tc)
	}
}

func TestGroupsAreJudgedFromTwoRoundsOfReports(t *testing.T) {
	round := func(applied ...int64) (nodes []*Node) {
		for i, index := range applied {
			nodes = append(nodes, &Node{Server: Server{Addr: fmt.Sprint("m", i+1)}, Replicas: []*arion.ReplicaReport{
				{ReplicaID: int64(i + 1), LeaderReplicaID: 1, State: arion.ReplicaState_SERVING, AppliedIndex: index}}})
		}
		return nodes
	}
	needs := func(before, now []*Node) []Need { return GroupsOf(Table{Replicas: 3}, before, now)[0].Needs() }

	require.Empty(t, needs(round(100, 98, 97), round(200, 198, 197)), "under load nobody is level")
	behind := needs(round(100, 100, 10), round(200, 200, 20))
	require.Len(t, behind, 2)
	require.Equal(t, "the meta group cannot spare m2: the replica on m3 is catching up: 80 log entries behind", behind[1].String())
	require.Equal(t, Need{Group: MetaGroup, Node: "m1", Why: "a server does not respond"},
		*Blocking(needs(round(1, 1), round(1, 1))))

	learning := round(100, 100, 100, 0)
	learning[0].Replicas[0].Members = []*arion.ReplicaMember{{ReplicaID: 1, Voting: true}, {ReplicaID: 2, Voting: true}, {ReplicaID: 3, Voting: true}, {ReplicaID: 4}}
	require.Empty(t, needs(learning, learning), "a replica without a vote does not count")
}
