package nodesync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func TestStopPermitsNeverCoverAMajority(t *testing.T) {
	l := newLeader(t, 4)
	l.Create("a", 1, 2, 3)
	pass := func(seconds int) {
		for range seconds {
			l.Time = l.Time.Add(time.Second)
			l.Report()
		}
	}
	permit := func(node int64) string { return l.Says("node.stop-permit " + metatest.Address(node)) }
	pass(6)

	require.Equal(t, "[]", permit(1))
	require.Contains(t, permit(2), "10.0.0.1:9001 is about to stop")
	require.Contains(t, l.Says("node.needed "+metatest.Address(3)), "10.0.0.1:9001 is about to stop")
	require.Equal(t, "[]", permit(4), "node 4 shares no shard with node 1")

	pass(15)
	require.Equal(t, "[]", permit(1), "a refused request is no permit")
	pass(15)
	require.Contains(t, permit(2), "about to stop", "the permit was renewed")
	pass(5)
	require.Equal(t, "[]", permit(2), "the permit has expired")

	restarted := *l.Catalog.Node(2)
	restarted.Boot++
	l.Must(&catalog.RegisterNode{Node: restarted})
	require.Equal(t, "[]", permit(3), "a restart ends the permit")
}
