package ops

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeadNodeIsOneFindingWithItsConsequences(t *testing.T) {
	degraded := []Placement{{Leader: "a", Followers: []string{"b"}, Replicas: 3}}
	now := &Cluster{
		Nodes:  []*Node{{Server: Server{Addr: "a"}, Alive: true}, {Server: Server{Addr: "b"}, Alive: true}, {Server: Server{Addr: "c"}}},
		Tables: []Table{{ID: 1, Name: "users", Replicas: 3, Places: degraded}, {ID: 2, Name: "orders", Replicas: 3, Places: degraded}},
	}
	found := Findings(now, now)
	require.Len(t, found, 1)
	require.Equal(t, "the meta servers receive no reports from it. All data can be read and written without it. "+
		"Replicas are missing in users, orders. "+
		"Repair is waiting for a node to return or join: 3 replicas need 3 nodes, and the cluster has 2 alive",
		found[0].Evidence)
	require.Contains(t, found[0].Next, "node replace c")

	now.Nodes = append(now.Nodes, &Node{Server: Server{Addr: "d"}, Alive: true})
	now.Troubles = map[string]string{"1.0": "replica 4 on d is catching up", "2.0": "replica 3 on c is away"}
	require.Contains(t, Findings(now, now)[0].Evidence, ". Repair of orders.0: replica 3 on c is away", "the reason that is about this node")

	now.Tables[0].Places = []Placement{{Replicas: 3}}
	now.Tables[1].Places = []Placement{{Leader: "a", Followers: []string{"b", "d"}, Replicas: 5}}
	found = Findings(now, now)
	require.Contains(t, found[0].Evidence, "Some records cannot be read or written in users")
	require.Contains(t, Summary(now, found), "Some records are unavailable.")
	require.Len(t, found, 3, "one dead node does not explain two missing replicas")
}

func TestLosingANewReplicaIsNoOutage(t *testing.T) {
	table := Table{ID: 1, Name: "users", Replicas: 3, CountChanging: true}
	table.Places = PlacementsOf(&table, []Shard{{Name: "1.0", Leader: "a", State: "serving"}})
	stopped, degraded := (&Cluster{Tables: []Table{table}}).damage()
	require.Empty(t, stopped, "its only voter is a majority")
	require.Len(t, degraded, 1)
}

func TestShardsAreNamedAsUsersTypeThem(t *testing.T) {
	d := &doctor{now: &Cluster{Tables: []Table{{ID: 1, Name: "users"}, {ID: 2, Name: "7"}}}}
	require.Equal(t, []string{"users.3", "2.3", "9.3"}, []string{d.shardName(1, 3), d.shardName(2, 3), d.shardName(9, 3)})
}

func TestSilenceIsExplainedByItsCause(t *testing.T) {
	wrap := func(cause error) error {
		return fmt.Errorf("command: %w: %w", errors.New("partition unavailable"), cause)
	}
	require.Equal(t, "connection refused", causeOf(wrap(wrap(errors.New("connection refused")))))
	require.Equal(t, "the request timed out", causeOf(wrap(context.DeadlineExceeded)))
	require.Equal(t, "denied: no right", causeOf(fmt.Errorf("%w: no right", errors.New("denied"))))
}
