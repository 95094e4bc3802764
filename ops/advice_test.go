package ops

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAdvisedCommandsUseTheAdvertisedName(t *testing.T) {
	sound, full := Disk{Tag: "a", State: DiskOK}, Disk{Tag: "b", State: DiskFull, Capacity: 1 << 30}
	for advice, harm := range map[string]func(*Node){
		"node remove_disk named b --give-up": func(n *Node) { n.Disks = []Disk{sound, {Tag: "b", State: DiskFailed}} },
		"node add_disk named DIRECTORY":      func(n *Node) { n.Disks = []Disk{sound, full} },
		"node remove_disk named b": func(n *Node) {
			n.Disks = []Disk{sound, full}
			told(t, &n.Server, refusingMetric+" 0")
		},
		"-l named replica.clock":     func(n *Node) { told(t, &n.Server, "arion_replica_shard_clock_ahead_seconds 99") },
		"-l named server-stat":       func(n *Node) { n.Err = errors.New("no answer") },
		"node drain named --leaders": func(n *Node) { n.Latency = time.Second },
	} {
		before, now := healthy(t, begin), healthy(t, end)
		for _, c := range []*Cluster{before, now} {
			for _, n := range c.Nodes {
				n.Latency = time.Millisecond
			}
			c.Nodes[2].Name = "named"
			harm(c.Nodes[2])
		}
		found := Findings(before, now)
		require.NotEmpty(t, found, advice)
		require.Equal(t, "node n3", found[0].Subject, advice)
		require.Contains(t, found[0].Next, advice)
	}
}
