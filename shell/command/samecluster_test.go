package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSessionStaysWithItsClusterWhenItReconnects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		become := func(id int64) {
			identity := &arion.MetasResponse{ClusterID: id, Metas: s.kv.Metas(), Servers: []string{node0}}
			s.kv.Script(fakekv.Match{RPC: frame.RPCArionMetas}, 0, fakekv.Action{Reply: identity})
		}
		become(111)
		s.ok("set k s v")
		s.ok("timeout 10s") // closes the client
		become(222)
		require.Contains(t, s.ends(ExitUnreachable, "table list"), "restart the shell")
		s.ok("cc " + s.kv.Metas()[0])
		s.ok("table list")
	})
}
