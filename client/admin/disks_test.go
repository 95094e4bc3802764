package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDisksOfAllNodes(t *testing.T) {
	onFake(t, "one is silent", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 0, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{
			Err: base.ErrorCodeOf(code.OK), DiskInfos: []*wire.DiskInfo{{Tag: "ssd"}}}})
		fake.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo, Node: fake.Node(1)}, 0, fakekv.Action{Silence: true})
		all, err := c.Disks(t.Context(), "")
		require.NoError(t, err)
		require.Len(t, all, 3)
		require.Equal(t, []Disk{{Tag: "ssd"}}, all[0].Disks)
		require.ErrorIs(t, all[1].Err, client.ErrTimeout)

		one, err := c.Disks(t.Context(), all[2].Addr)
		require.NoError(t, err)
		require.Equal(t, all[2:], one)
		_, err = c.Disks(t.Context(), all[1].Addr)
		require.ErrorIs(t, err, client.ErrTimeout)
		_, err = c.Disks(t.Context(), "nosuch:1")
		require.ErrorIs(t, err, client.ErrInvalidArgument)
	})
}
