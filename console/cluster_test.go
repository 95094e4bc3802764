package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSteps(t *testing.T) {
	for next, want := range map[string][]stepView{
		"look at its log; node list -d": {{"look at its log", false}, {"node list -d", true}},
		"bring the nodes back; if they are lost for good: shard recover 2.2 --dry-run": {
			{"bring the nodes back", false}, {"if they are lost for good:", false}, {"shard recover 2.2 --dry-run", true},
		},
		"bring it back: arion meta rebuild --config FILE": {{"bring it back: arion meta rebuild --config FILE", false}},
	} {
		require.Equal(t, want, stepsOf(next))
	}
}

func TestClusterThatIsNotSeenWhole(t *testing.T) {
	refuse := func(s *site, rpc, name string) { s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Error: name}) }
	scenario(t, "a user with rights on single tables gets those", unsecured, func(t *testing.T, s *site) {
		refuse(s, frame.RPCListNodes, "ERR_ACL_DENY")
		view := fetch[clusterView](s, "cluster", "")
		require.Equal(t, "limited", view.State)
		require.Contains(t, view.Summary, "1 table")
		require.True(t, view.Known, "or no page but the shell opens")
		require.Equal(t, "temp", view.Tables[0].Name)
	})
	scenario(t, "meta servers that answer, and tell nothing", unsecured, func(t *testing.T, s *site) {
		refuse(s, frame.RPCListNodes, "ERR_SERVICE_NOT_ACTIVE")
		view := fetch[clusterView](s, "cluster", "")
		require.Equal(t, "critical", view.State, view.Summary)
		require.Contains(t, view.Findings[0].Evidence, "ERR_SERVICE_NOT_ACTIVE")
	})
	scenario(t, "no meta server, until it starts", unsecured, func(t *testing.T, s *site) {
		s.kv.Meta(0).Stop()
		view := fetch[clusterView](s, "cluster", "")
		require.Contains(t, view.Summary, "no majority")
		require.False(t, view.Known)
		require.NoError(t, s.kv.Meta(0).Start())
		require.True(t, fetch[clusterView](s, "cluster", "").Known)
	})
}
