package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// identify makes the servers at these addresses report the given cluster id.
func identify(cluster *fakekv.Cluster, id int64) {
	identity := &arion.MetasResponse{ClusterID: id, Metas: cluster.Metas()}
	cluster.Script(fakekv.Match{RPC: frame.RPCArionMetas}, 0, fakekv.Action{Reply: identity})
}

func TestProfileListShowsThePin(t *testing.T) {
	s := newShell(t)
	s.ok("ctx add pinned a:1 --pin_cluster_id 9007199254740993")
	require.Contains(t, s.ok("ctx list -o json"), `"cluster_id":"9007199254740993"`)
	require.Contains(t, s.ok("ctx list -o wide"), "9007199254740993")
	require.Contains(t, s.ok("ctx list -o csv"), "context,used,meta,table,timeout,output,cert,cluster_id\n")
}

func TestJSONDistinguishesAnotherClusterFromAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		identify(s.kv, 222)
		s.ClusterID = 111
		out := s.ends(ExitUnreachable, "get k s -o json")
		require.Contains(t, out, `"code":"UNREACHABLE"`)
		require.Contains(t, out, `"other_cluster":true`)
		s.kv.Meta(0).Stop()
		require.NotContains(t, s.ends(ExitUnreachable, "get k s -o json"), "other_cluster")
	})
}

func TestPinAppliesToACopyToTheSessionsOwnAddresses(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		second := fakekv.Start(t, fakekv.Options{Listen: s.net.Listen})
		second.CreateTable("other", 2)
		identify(second, 333)
		identify(s.kv, 111)
		s.ClusterID = 111
		s.ok("set k s v")
		s.ok("copy_data -a other -c " + second.Metas()[0])
		require.Equal(t, 1, second.Len("other"))

		// The session stays connected to its cluster, while its configured address now leads to the second one.
		s.Metas = second.Metas()
		s.ok("set k2 s v")
		require.Contains(t, s.ends(ExitUnreachable, "copy_data -a other -c "+second.Metas()[0]), "pinned to 111")
		require.Equal(t, 1, second.Len("other"))
	})
}

func TestNumericCheckOnTextNamesTheCause(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s text")
		out := s.ends(ExitFailed, "check_and_set k -c s -t int_less -o 5 -s s -v 1")
		require.Contains(t, out, "a numeric check requires both the value and the operand to be 64-bit integers")
	})
}
