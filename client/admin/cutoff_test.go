package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestCommandPassesAMetaServerThatIsCutOff(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{Metas: 3})
	all := fake.Metas()
	a, err := Open(t.Context(), []string{all[2], all[0], all[1]})
	require.NoError(t, err)
	defer func() { require.NoError(t, a.Close()) }()
	fake.Script(fakekv.Match{RPC: frame.RPCClusterInfo, Node: fake.Meta(2)}, 0, fakekv.Action{Silence: true})
	fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(2)}, 0, fakekv.Action{Silence: true})
	fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Meta(0)}, 0, fakekv.Action{Reply: &base.String{V: "the group"}})
	text, err := a.MetaCommand(t.Context(), "meta.list")
	require.NoError(t, err)
	require.Equal(t, "the group", text)
}
