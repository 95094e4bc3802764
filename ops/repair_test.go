package ops

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDoctorSaysHowToMakeRoomForARepair(t *testing.T) {
	const trash, empty = "arion_replica_trash_bytes 3e10", "remote_command -l named replica.empty-trash yes"
	for name, test := range map[string]struct {
		metrics   []string
		followers []string
		advice    string
	}{
		"much trash":        {[]string{trash}, []string{"n2"}, empty},
		"little trash":      {[]string{"arion_replica_trash_bytes 1000"}, []string{"n2"}, "node add_disk named"},
		"a disputed copy":   {[]string{trash, disputedMetric + " 1"}, []string{"n2"}, "node add_disk named"},
		"one sound replica": {[]string{trash}, nil, "node add_disk named"},
	} {
		c := healthy(t, time.Now())
		full := c.Nodes[2]
		full.Name = "named" // its IP address may have passed to another node when the advice is taken
		full.Free, full.Replicas = 8<<30, full.Replicas[1:]
		c.Nodes[0].Free = 8 << 30 // it has its replica already
		told(t, &full.Server, test.metrics...)
		c.Tables[0].Places[0].Followers = test.followers
		c.Troubles = map[string]string{"1.0": "2 replicas, 3 wanted: " + NoNode}
		found := slices.DeleteFunc(Findings(c, c), func(f Finding) bool { return !strings.Contains(f.What, "repair") })
		requireFindings(t, []string{"warning|node n3|repair is waiting for disk space on this node: temp.0|8 % is free"},
			found)
		require.Contains(t, found[0].Next, test.advice, name)
		require.Regexp(t, "^node disk named; ", found[0].Next, name)
		require.Contains(t, found[0].Evidence, "named needs at least 2048 MB more", name)
	}
}

func TestWaitingRepairWarnsOfTheLastSoundReplica(t *testing.T) {
	for damaged, warns := range map[int]bool{1: false, 2: true} {
		c := healthy(t, time.Now())
		c.Nodes[0].Replicas[0].SizeBytes = 3 << 30
		c.Nodes[2].Free = 12 << 30
		for _, n := range c.Nodes[3-damaged:] {
			n.Replicas[0].Error = "block 7 is damaged"
		}
		c.Troubles = map[string]string{"1.0": NoSpareNode}
		found := slices.DeleteFunc(Findings(c, c), func(f Finding) bool { return !strings.Contains(f.What, "repair") })
		requireFindings(t, []string{"warning|node n3|repair is waiting for disk space|at least 1024 MB more"}, found)
		require.Equal(t, warns, strings.Contains(found[0].Evidence, "Only one replica of temp.0 is healthy"))
	}
}
