package command

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

func TestTableThatIsSlowToComeUp(t *testing.T) {
	skip.IfShort(t)
	creating := func(s *testShell) {
		s.kv.SetLeader("temp", 0, -1)
		s.kv.Script(fakekv.Match{RPC: frame.RPCListApps}, 0, fakekv.Action{Reply: &wire.ConfigurationListAppsResponse{Err: codeOK,
			Infos: []*wire.AppInfo{{AppName: "temp", AppID: 1, Status: wire.AppStatus_AS_CREATING, PartitionCount: 4, MaxReplicaCount: 3}}}})
	}
	scenario(t, "is waited for beyond the timeout of a command", func(t *testing.T, s *testShell) {
		creating(s)
		time.AfterFunc(4*s.Timeout, func() { s.kv.SetLeader("temp", 0, 0) })
		require.NotContains(t, s.ok("create temp -p 4"), "not running yet")
	})
	scenario(t, "is in doubt when the wait is over", func(t *testing.T, s *testShell) {
		creating(s)
		require.Contains(t, s.ends(ExitInDoubt, "create temp -p 4"),
			"has status creating, and some replicas are not running yet")
	})
	scenario(t, "is left alone at Ctrl-C", func(t *testing.T, s *testShell) {
		creating(s)
		s.ctrlCAfter(2 * wholeTimeout)
		s.ends(ExitInterrupted, "create temp -p 4")
		require.Zero(t, s.kv.Count(frame.RPCDropApp))
	})
	scenario(t, "is not mistaken for a dropped one of the same shape", func(t *testing.T, s *testShell) {
		s.ok("drop temp")
		s.kv.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 0, fakekv.Action{Silence: true})
		s.ends(ExitInDoubt, "create temp -p 4")
	})
}

// The meta servers have accepted the table, so their later silence does not mean "not applied".
func TestLosingContactWhileATableComesUp(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.SetLeader("temp", 0, -1)
		time.AfterFunc(wholeTimeout/2, s.kv.Meta(0).Pause)
		require.Contains(t, s.ends(ExitInDoubt, "create temp -p 4"), "is being created")
	})
}

// On a busy cluster the answer comes too late. The table itself then shows that the request worked.
func TestCreationWhoseAnswerIsLost(t *testing.T) {
	for _, flags := range []string{"", "--model records", "--model bins -r 1"} {
		scenario(t, flags, func(t *testing.T, s *testShell) {
			s.kv.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 0, fakekv.Action{Apply: true, Silence: true})
			require.EqualValues(t, 3, s.object("create new -p 2 " + flags)["table_id"])
		})
	}
}

// Scripts use --fail_if_exist to be sure of an empty table. Without an answer, a table of the same
// shape may be an old one.
func TestExclusiveCreationNeedsItsAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 0, fakekv.Action{Silence: true})
		s.ends(ExitInDoubt, "create temp -p 4 --fail_if_exist --timeout 100ms")
	})
}

func TestOnlyAStandaloneServerGetsOneReplicaUnasked(t *testing.T) {
	for name, tc := range map[string]struct {
		flags string
		nodes []string
		exit  int
	}{
		"one server on loopback":     {"", []string{"127.0.0.1:34801"}, 0},
		"three replicas were asked":  {"-r 3", []string{"127.0.0.1:34801"}, ExitFailed},
		"the first of some machines": {"", []string{"10.0.0.1:34801"}, ExitFailed},
		"two servers":                {"", []string{"127.0.0.1:34801", "127.0.0.1:34802"}, ExitFailed},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			nodes := &wire.ConfigurationListNodesResponse{Err: codeOK}
			for _, addr := range tc.nodes {
				at := netip.MustParseAddrPort(addr)
				nodes.Infos = append(nodes.Infos, &wire.NodeInfo{Status: wire.NodeStatus_NS_ALIVE, Node: new(base.RPCAddress),
					HpNode: &base.HostPort{Host: at.Addr().String(), Port: at.Port(), Kind: base.HostPortSingle}})
			}
			s.adminReplies(frame.RPCListNodes, nodes)
			s.kv.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 1,
				fakekv.Action{Reply: &wire.ConfigurationCreateAppResponse{Err: base.ErrorCodeOf(code.InvalidParameters)}})
			said := s.ends(tc.exit, "create new -p 2 "+tc.flags)
			if tc.exit == 0 {
				require.Contains(t, said, "the table has only one replica")
			} else {
				require.Contains(t, said, "cannot place the table")
			}
		})
	}
}
