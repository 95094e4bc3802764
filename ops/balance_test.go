package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// grown has four shards on nodes a and b, all led by a, and a third node with nothing.
func grown() *Cluster {
	c := &Cluster{Tables: []Table{{Name: "t"}}}
	for _, addr := range []string{"a", "b", "c"} {
		c.Nodes = append(c.Nodes, &Node{Server: Server{Addr: addr}, Alive: true})
	}
	for i := range 4 {
		c.Tables[0].Places = append(c.Tables[0].Places, Placement{Index: i, Leader: "a", Followers: []string{"b"}})
	}
	return c
}

func TestImbalanceIsNamedWithItsRemedy(t *testing.T) {
	for level, next := range map[string]string{"steady": "cluster level lively", "lively": "resumes automatically"} {
		d := &doctor{now: grown()}
		d.now.Imbalance = Imbalance{Replicas: 2, Leaders: 1, Level: level}
		d.balance()
		require.Len(t, d.found, 1)
		require.Equal(t, Note, d.found[0].Severity)
		require.Equal(t, "each node has 0 to 4 replicas and 0 to 4 leaders; planned moves: 2 for replicas, 1 for leaders",
			d.found[0].Evidence)
		require.Contains(t, d.found[0].Next, next)
	}
}

func TestImbalanceThatNoMoveMendsIsNoFinding(t *testing.T) {
	d := &doctor{now: grown()}
	d.now.Imbalance = Imbalance{Level: "steady"}
	d.balance()
	require.Empty(t, d.found)
}

func TestPlanIsAskedForOnlyIfNodesDiffer(t *testing.T) {
	c := grown()
	require.True(t, c.LooksUneven())
	c.Nodes[2].Alive = false
	require.False(t, c.LooksUneven(), "repair comes first")
	c.Nodes = c.Nodes[:2]
	require.True(t, c.LooksUneven(), "leaders")
	for i := range 2 {
		c.Tables[0].Places[i] = Placement{Index: i, Leader: "b", Followers: []string{"a"}}
	}
	require.False(t, c.LooksUneven())
	require.False(t, new(Cluster).LooksUneven())
}
