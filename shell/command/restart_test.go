package command

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
)

// answerCommands has all servers say the same to each text command, and gives the names of those that come.
func (s *testShell) answerCommands(text string) <-chan string {
	names := make(chan string, 100)
	s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		if q := wire.NewCommand(); frame.Decode(args, q) == nil {
			names <- q.Cmd
		}
		return &base.String{V: text}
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
				if name := <-names; name != "node.drain-status" {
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
