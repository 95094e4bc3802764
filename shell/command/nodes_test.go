package command

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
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

// declaresNode1Dead has the meta servers list node1 as dead, although it would answer.
func (s *testShell) declaresNode1Dead() {
	reply := &wire.ConfigurationListNodesResponse{Err: codeOK}
	for _, node := range []string{node0, node1, node2} {
		addr, err := base.ParseRPCAddress(node)
		require.NoError(s.t, err)
		reply.Infos = append(reply.Infos, &wire.NodeInfo{Status: wire.NodeStatus_NS_ALIVE, Node: &addr})
	}
	reply.Infos[1].Status = wire.NodeStatus_NS_UNALIVE
	s.kv.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Reply: reply})
}

func TestNodeThatIsDead(t *testing.T) {
	scenario(t, "is counted whatever the filter shows", func(t *testing.T, s *testShell) {
		s.declaresNode1Dead()
		s.says("node.drain-status", drainStuck)
		for _, line := range []string{"nodes", "nodes -d"} {
			require.Equal(t, node1, s.cells("node", line+" -s unalive"))
			require.Equal(t, node1, s.cells("node", line+" -s dead"))
			require.Equal(t, node0+" "+node2, s.cells("node", line+" -s alive"))
			require.Contains(t, s.ok(line+" -s alive"), "3 nodes, 2 alive, drain of "+node2+": stuck")
		}
		s.rejects(map[string]string{"nodes -s gone": "alive and dead"})
	})
	scenario(t, "is asked for no report", func(t *testing.T, s *testShell) {
		s.declaresNode1Dead()
		s.says("replica.slow-log", "[]")
		s.says("replica.duplications", "[]")
		asked := s.kv.Script(fakekv.Match{Node: s.kv.Node(1)}, 0, fakekv.Action{Silence: true})
		for _, line := range []string{"nodes -d", "node disk", "slow_log", "dup ls", "table stat", "drop temp --dry-run"} {
			s.ok(line)
			require.Zero(t, asked.Hits(), line)
		}
	})
	scenario(t, "is no part of a rolling restart", func(t *testing.T, s *testShell) {
		s.declaresNode1Dead()
		require.Contains(t, s.ok("cluster restart --dry-run"), "2 nodes")
		s.rejects(map[string]string{"cluster restart --node " + node1: "no matching node"})
	})
}

func TestPlanOfADrainCountsTheNamedNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.oneShard()
		for node, want := range map[string]string{node0: "1 replica, 1 as leader", node2: "1 replica, 0 as leader", "unknown:1": ""} {
			assert.Equal(t, want, s.object("node drain --dry-run " + node)["radius"])
		}
	})
}

func TestPlanOfAReplacementDoesNotCountTheNewNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.oneShard()
		plan := s.object("node replace --dry-run " + node2)
		assert.Equal(t, "all its replicas are rebuilt from the other nodes", plan["radius"])
	})
}

// The grace period begins anew whenever the drain has moved.
func TestHowLongADrainMayBeStuck(t *testing.T) {
	for _, line := range []string{"node drain --wait " + node2, "job wait drain:" + node2} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.says("node.drain", "OK")
			stall := append([]string{drainMoving}, slices.Repeat([]string{drainStuck}, int(stuckAfter/poll))...)
			s.says("node.drain-status", slices.Concat(stall, stall, []string{drainDone})...)
			s.ok(line)
			s.says("node.drain-status", append(stall, drainStuck, drainDone)...)
			require.True(t, s.Stops(s.run(line)), "a script must not switch the node off")
		})
	}
}

// Progress goes to standard error, once for each change, and leaves the result readable by programs.
func TestProgressOfADrain(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		further := strings.Replace(drainMoving, "replicas=4", "replicas=1", 1)
		s.says("node.drain", "OK")
		s.says("node.drain-status", drainMoving, drainMoving, further, further, drainDone)

		s.ok("node drain --wait -o json " + node2)
		require.Equal(t, drainMoving+"\n"+further+"\n", s.errs.String())
		var result struct{ Message string }
		require.NoError(t, json.Unmarshal(s.out.Bytes(), &result))
		require.Equal(t, drainDone+"\n", result.Message)
		require.Equal(t, []string{node2}, s.asked("node.drain"), "all replicas, not only leaders")
	})
}

// After --leaders the node keeps its replicas for good. Waiting for them to leave would never end.
func TestRelievedNodeEndsTheWait(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.drain", "OK")
		for _, line := range []string{"node drain --leaders --wait " + node2, "job wait drain:" + node2} {
			s.says("node.drain-status", drainMoving, node2+" relieved leaders=0 replicas=4 relieved")
			s.ctrlCAfter(time.Minute)
			s.ok(line)
		}
	})
}

// Asking about a stuck drain succeeds, and says what to do about that node alone.
func TestStatusOfSeveralDrains(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		both := node1 + "  draining  leaders=0  replicas=2  copies=0  stuck=0  moving\n" + drainStuck
		s.says("node.drain-status", both)
		s.ok("node drain_status")
		require.Equal(t, both+"\n", s.out.String(), "the first line is no header")
		require.Contains(t, s.errs.String(), node2+" is stuck")
		require.NotContains(t, s.errs.String(), node1)
	})
}

// The plain list is the first thing to try in an outage, so it depends on no replica server.
func TestListOfNodesAsksNoNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		asked := s.kv.Script(fakekv.Match{Node: s.kv.Node(1)}, 0, fakekv.Action{Silence: true})
		require.Equal(t, "alive alive alive", s.cells("status", "node list"))
		require.Zero(t, asked.Hits())
	})
}

// The protocol counts megabytes and programs get bytes. A disk may report no capacity at all.
func TestUnitsOfDisks(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.adminReplies(frame.RPCQueryDiskInfo, &wire.QueryDiskInfoResponse{Err: codeOK, DiskInfos: []*wire.DiskInfo{
			{Tag: "data", DiskCapacityMb: 3, DiskAvailableMb: 2},
			{Tag: "lost"},
		}})
		require.Equal(t, "data,3145728,2097152,66 lost,0,0,0", s.cells("disk,capacity,free,free_percent", "node disk "+node0))
	})
}
