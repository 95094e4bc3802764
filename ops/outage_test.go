package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeadNodeIsOneFindingWithItsConsequences(t *testing.T) {
	degraded := []Placement{{Leader: "a", Followers: []string{"b"}, Replicas: 3}}
	now := &Cluster{
		Nodes:  []*Node{{Server: Server{Addr: "a"}, Alive: true}, {Server: Server{Addr: "b"}, Alive: true}, {Server: Server{Addr: "c"}}},
		Tables: []Table{{Name: "users", Replicas: 3, Places: degraded}, {Name: "orders", Replicas: 3, Places: degraded}},
		Repair: RepairOf("2 shards are not as they should be\n1.0  it waits for c\n2.0  it waits for c"),
	}
	found := Findings(now, now)
	require.Len(t, found, 1)
	require.Equal(t, "the meta servers do not hear from it. All data can be read and written without it. Replicas are missing in users, orders. Repair: it waits for c", found[0].Evidence)

	now.Tables[0].Places = []Placement{{Replicas: 3}}
	now.Tables[1].Places = []Placement{{Leader: "a", Followers: []string{"b", "d"}, Replicas: 5}}
	found = Findings(now, now)
	require.Contains(t, found[0].Evidence, "Some records can be neither read nor written, in users")
	require.Len(t, found, 3, "one dead node does not explain two missing replicas")
}

func TestRepairOfAHealthyCluster(t *testing.T) {
	require.Empty(t, RepairOf("every shard has all of its replicas at work"))
}

func TestZonesOf(t *testing.T) {
	require.Equal(t, map[string]string{"a:1": "east"}, ZonesOf("address  id  zone  away\na:1  01  east  -\nb:1  02  -  -\n"))
}
