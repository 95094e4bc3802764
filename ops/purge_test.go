package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPausedPurgeNamesTheNodesThatItWaitsFor(t *testing.T) {
	nodes := []NodeEntry{
		{Addr: "alive", Alive: true, Replicas: 4}, {Addr: "empty"}, {Addr: "loaded", Replicas: 4},
		{Addr: "refused", Alive: true}, {Addr: "restarted", Alive: true},
	}
	refusals := []Refusal{{Addr: "refused", What: "refused, keeps 4 replicas"}, {Addr: "restarted", What: "waits"}}
	now := &Cluster{PurgeObstacles: PurgeObstacles(nodes, refusals)}
	d := &doctor{before: now, now: now}
	d.purges()
	require.Empty(t, d.found, "no table is dropped")

	now.DroppedTables = map[int32]string{2: "b", 3: "a", 4: "b"}
	d.purges()
	requireFindings(t, []string{
		"warning|node empty|it is down, so no dropped table is purged|are a, b", "warning|node loaded|it is down",
		"warning|node refused|it is refused",
	}, d.found)
	require.Equal(t, "start it; if it is permanently gone: node forget empty", d.found[0].Next)
	require.Contains(t, d.found[1].Next, "node drain loaded --wait; node forget loaded")
}
