package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDrainWait(t *testing.T) {
	for name, tc := range map[string]struct {
		states []string
		exit   int
	}{
		"drained":            {[]string{drainMoving, drainDone}, ExitOK},
		"stuck for a moment": {[]string{drainStuck, drainStuck, drainMoving, drainDone}, ExitOK},
		"stuck":              {[]string{drainMoving, drainStuck}, ExitNotFound},
		"called off":         {[]string{drainMoving, node2 + " leaders=1 replicas=4 active"}, ExitFailed},
		"not told":           {[]string{drainMoving, "error: no leader"}, ExitFailed},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.says("node.drain", "is draining")
			s.says("node.drain-status", tc.states...)
			s.ends(tc.exit, "node drain --leaders --wait "+node2)
			require.Equal(t, []string{node2 + " leaders"}, s.asked("node.drain"))
			require.GreaterOrEqual(t, len(s.asked("node.drain-status")), len(tc.states))
		})
	}
}

// oneShard has node0 lead shard 1.0, which applies 10 entries a second. Followers are smaller, and 7 entries behind.
func (s *testShell) oneShard() {
	begin := time.Now()
	s.reports(func(node string) (int64, []*arion.ReplicaReport) {
		r := &arion.ReplicaReport{TableID: 1, ReplicaID: 1, LeaderReplicaID: 1, SizeBytes: 1000, AppliedIndex: 100 + time.Since(begin).Milliseconds()/100}
		if node != node0 {
			r.ReplicaID, r.SizeBytes, r.AppliedIndex = 2, 300, r.AppliedIndex-7
		}
		return 1, []*arion.ReplicaReport{r}
	})
}

func TestNodeThatHangs(t *testing.T) {
	hang := func(s *testShell) {
		s.oneShard()
		s.says("shard.list", twoShards)
		s.kv.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 0, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{Err: codeOK,
			DiskInfos: []*wire.DiskInfo{{DiskCapacityMb: 200, DiskAvailableMb: 50}}}})
		s.kv.Node(1).Pause()
	}
	scenario(t, "is listed as the meta servers know it", func(t *testing.T, s *testShell) {
		hang(s)
		require.Equal(t, "1,0,1000 1,1, 0,1,300", s.cells("leaders,followers,data", "nodes -d"))
	})
	scenario(t, "does not hide the disks of the others", func(t *testing.T, s *testShell) {
		hang(s)
		require.Equal(t, node0+",25 "+node2+",25", s.cells("node,free_percent", "node disk"))
		require.Equal(t, node2, s.cells("node", "node disk -n "+node2))
	})
	scenario(t, "can be drained", func(t *testing.T, s *testShell) {
		hang(s)
		s.says("node.drain", "is draining")
		s.ok("node drain " + node1)
	})
}

func TestSizesAndRatesOfTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.oneShard()
		require.Equal(t, "temp,1000,1600,3 other,0,0,0", s.cells("table,bytes,all_replicas_bytes,replicas", "data_size"))
		require.Equal(t, "0,"+node0, s.cells("shard,leader", "data_size temp -d"))
		require.Equal(t, "temp,10,7 other,0,0", s.cells("table,writes,lag", "table stat -i 6000"), "a sample may be longer than a command")
		require.Equal(t, "0,10,7", s.cells("shard,writes,lag", "app_stat -a temp"))
		s.ends(ExitNotFound, "table stat missing")
		s.ends(ExitNotFound, "data_size missing")
	})
}

func TestDisksOfANamedNodeAreShownOrAnError(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{"node disk typo:1": "typo:1"})
		s.kv.Node(1).Pause()
		s.ends(ExitUnreachable, "node disk "+node1)
	})
}
