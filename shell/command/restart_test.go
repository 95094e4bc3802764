package command

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
)

// answerCommands has all servers say the same to each text command, and gives the names of those that come.
func (s *testShell) answerCommands(text string) <-chan string {
	names := make(chan string, 100)
	s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		q := wire.NewCommand()
		if frame.Decode(args, q) == nil {
			names <- q.Cmd
		}
		return &base.String{V: listing.Typed(q.Cmd, text)}
	}})
	return names
}

func TestRestartLeavesADrainedNodeDrained(t *testing.T) {
	for state, want := range map[string][]string{"active": {"node.drain", "node.resume"}, "drained": nil, "moving": nil} {
		t.Run(state, func(t *testing.T) {
			s := newShell(t)
			node := s.kv.Node(0).Addr()
			var boots atomic.Int64
			s.kv.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 0, fakekv.Action{Answer: func(*fakekv.Node, []byte) frame.Message {
				return &arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{Boot: boots.Add(1)}}
			}})
			names := s.answerCommands(node + " leaders=0 " + state)
			s.ok("cluster restart --node " + node)
			var changes []string
			for len(names) > 0 {
				if name := <-names; name != "node.drain-status" && name != "shard.list" {
					changes = append(changes, name)
				}
			}
			require.Equal(t, want, changes)
		})
	}
}

func TestCommandInDoubtIsNotRefused(t *testing.T) {
	s := newShell(t)
	s.answerCommands("error: no answer: " + ops.OutcomeUnknown)
	require.NotContains(t, s.ends(ExitInDoubt, "backup cancel nightly"), "refused")
	s.ends(ExitFailed, "cluster status")
}

func TestRollingRestart(t *testing.T) {
	const step = 10 * time.Second
	// Node i is restarted after i+1 steps.
	prepare := func(s *testShell, replicas ...*arion.ReplicaReport) {
		s.says("node.drain-status", "no node is being drained")
		s.says("node.drain", "OK")
		s.says("node.resume", "OK")
		s.Printer.Quiet = false
		begin := time.Now()
		s.reports(func(node string) (int64, []*arion.ReplicaReport) {
			due := step * time.Duration(1+slices.Index([]string{node0, node1, node2}, node))
			return min(1, int64(time.Since(begin)/due)), replicas
		})
	}
	scenario(t, "one node at a time", func(t *testing.T, s *testShell) {
		prepare(s)
		time.AfterFunc(step+step/2, func() {
			assert.Equal(t, []string{node0 + " leaders", node1 + " leaders"}, s.asked("node.drain"))
			assert.Equal(t, []string{node0}, s.asked("node.resume"))
		})
		s.ok("cluster restart")
		require.Equal(t, []string{node0, node1, node2}, s.asked("node.resume"))
	})
	scenario(t, "not while a shard is not whole", func(t *testing.T, s *testShell) {
		prepare(s)
		time.AfterFunc(step/2, func() { s.kv.SetLeader("other", 1, -1) })
		s.ctrlCAfter(2 * step)
		s.ends(ExitInterrupted, "cluster restart")
		require.Len(t, s.asked("node.drain"), 1)
	})
	scenario(t, "not while the node leads", func(t *testing.T, s *testShell) {
		prepare(s, &arion.ReplicaReport{ReplicaID: 1, LeaderReplicaID: 1})
		s.ctrlCAfter(step)
		require.NotContains(t, s.ends(ExitInterrupted, "cluster restart"), "restart the server")
		require.Equal(t, []string{node0}, s.asked("node.resume"), "an interrupt takes the node back")
	})
	scenario(t, "a node that stays relieved is named", func(t *testing.T, s *testShell) {
		prepare(s)
		s.says("node.resume", "error: no leader")
		require.Contains(t, s.ok("cluster restart --node "+node0), "node resume "+node0)
	})
}

func TestEmptyAddressRestartsNoNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{"cluster restart --node '' --dry-run": "no matching node"})
	})
}

func TestRestartUndoesADrainInDoubt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.oneShard()
		s.says("node.drain-status", "no node is being drained")
		s.says("node.drain", "error: "+ops.OutcomeUnknown)
		s.ends(ExitInDoubt, "cluster restart")
		require.Equal(t, []string{node0}, s.asked("node.resume"))
	})
}

func TestRestartRidesOutFailures(t *testing.T) {
	prepare := func(s *testShell) (boot *atomic.Int64) {
		boot = new(atomic.Int64)
		s.says("node.drain-status", "no node is being drained")
		s.says("node.drain", "OK")
		s.says("node.resume", "OK")
		s.reports(func(string) (int64, []*arion.ReplicaReport) { return 7 + boot.Load(), nil })
		s.Printer.Quiet = false
		return boot
	}
	scenario(t, "of the meta servers, and says so once", func(t *testing.T, s *testShell) {
		boot := prepare(s)
		time.AfterFunc(3*time.Second, s.refuse(frame.RPCListApps, "ERR_ACL_DENY").Remove)
		time.AfterFunc(6*time.Second, func() { boot.Add(1) })
		require.Equal(t, 1, strings.Count(s.ok("cluster restart --node "+node0), "are not responding"))
	})
	scenario(t, "of the node, which are no restart", func(t *testing.T, s *testShell) {
		prepare(s)
		time.AfterFunc(time.Second, s.kv.Node(0).Pause)
		time.AfterFunc(2*s.Timeout, s.kv.Node(0).Resume)
		s.ctrlCAfter(3*s.Timeout + poll/2)
		s.ends(ExitInterrupted, "cluster restart --node "+node0)
	})
	scenario(t, "but needs the boot count to begin", func(t *testing.T, s *testShell) {
		prepare(s)
		s.kv.Node(0).Pause()
		s.ends(ExitUnreachable, "cluster restart")
		require.Empty(t, s.asked("node.drain"))
	})
}

// With a replica missing already, stopping a node could take the majority of its shard.
func TestRestartDoesNotBeginOnADegradedCluster(t *testing.T) {
	for name, spoil := range map[string]func(*testShell){
		"a shard is not whole": func(s *testShell) { s.kv.SetLeader("other", 1, -1) },
		"its state is unknown": func(s *testShell) { s.refuse("QUERY_PARTITION_CONFIG_BY_INDEX", "ERR_ACL_DENY") },
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.oneShard()
			s.says("node.drain-status", "no node is being drained")
			spoil(s)
			s.ctrlCAfter(s.Timeout + poll/2)
			s.ends(ExitInterrupted, "cluster restart")
			require.Empty(t, s.asked("node.drain"))
		})
	}
}

// Without the state of the node, the resume at the end might undo an operator's drain.
func TestRestartNeedsToKnowOfDrains(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.oneShard()
		s.says("node.drain-status", "error: no leader")
		s.ends(ExitFailed, "cluster restart")
		require.Empty(t, s.asked("node.drain"))
		require.Empty(t, s.asked("node.resume"))
	})
}
