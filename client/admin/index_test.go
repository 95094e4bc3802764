package admin_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

func TestIndexFromCreationToDrop(t *testing.T) {
	fake, ctx := fakekv.Start(t, fakekv.Options{}), t.Context()
	fake.CreateTable("orders", 4)
	for i := range 9 {
		fake.Put("orders", fmt.Append(nil, i), nil, fmt.Appendf(nil, `{"total":%d,"note":""}`, i))
	}
	c, err := client.Open(ctx, fake.Metas())
	require.NoError(t, err)
	defer c.Close()
	a, orders, x := admin.New(c), c.Table("orders"), admin.Index{Name: "by_total", Paths: []string{"total"}}
	q := client.Query{Where: "total > ?", Args: []any{5}, Reverse: true, Limit: 2, Fields: x.Paths}
	_, err = orders.Query(ctx, q)
	require.ErrorIs(t, err, client.ErrNoIndex)

	require.NoError(t, a.CreateIndex(ctx, "orders", x))
	require.NoError(t, a.CreateIndex(ctx, "orders", x))
	require.ErrorIs(t, a.CreateIndex(ctx, "orders", admin.Index{Name: x.Name, Paths: []string{"note"}}), admin.ErrIndexExists)
	for _, bad := range []admin.Index{{Name: "none"}, {Name: "a b", Paths: x.Paths}, {Name: "five", Paths: []string{"a", "b", "c", "d", "e"}}} {
		require.ErrorIs(t, a.CreateIndex(ctx, "orders", bad), client.ErrInvalidArgument)
	}
	listed, err := a.Indexes(ctx, "orders")
	require.NoError(t, err)
	require.Equal(t, []admin.Index{x}, listed)

	page, err := orders.QueryAsync(ctx, q).Wait(ctx)
	require.NoError(t, err)
	require.Equal(t, x.Name, page.Index)
	require.Equal(t, `{"total":8}{"total":7}`, string(page.Records[0].Value)+string(page.Records[1].Value))
	q.Cursor = page.Cursor
	left, err := orders.QueryCount(ctx, q)
	require.NoError(t, err)
	require.EqualValues(t, 1, left)
	report, err := toolapi.Of(orders).VerifyIndex(ctx, x.Name)
	require.NoError(t, err)
	require.Equal(t, toolapi.IndexReport{Indexed: 9}, report)

	require.NoError(t, a.DropIndex(ctx, "orders", x.Name))
	require.ErrorIs(t, a.DropIndex(ctx, "orders", x.Name), client.ErrNoIndex)
	require.ErrorIs(t, a.WaitIndex(ctx, "orders", x.Name), client.ErrNoIndex)
}

// acceptAnyIndexes has the meta server keep a list of indexes for the table orders, without checking it.
func acceptAnyIndexes(t *testing.T, fake *fakekv.Cluster, list string) {
	var current atomic.Pointer[string]
	current.Store(&list)
	ok := &base.ErrorCode{Errno: code.OK.String()}
	show := func(*fakekv.Node, []byte) frame.Message {
		info := wire.NewAppInfo()
		info.AppName, info.Status = "orders", wire.AppStatus_AS_AVAILABLE
		info.Envs = map[string]string{setting.RecordIndexesName: *current.Load()}
		return &wire.ConfigurationListAppsResponse{Err: ok, Infos: []*wire.AppInfo{info}}
	}
	replace := func(_ *fakekv.Node, args []byte) frame.Message {
		q := wire.NewConfigurationUpdateAppEnvRequest()
		if assert.NoError(t, frame.Decode(args, q)) && assert.Len(t, q.Values, 1) {
			current.Store(&q.Values[0])
		}
		return &wire.ConfigurationUpdateAppEnvResponse{Err: ok}
	}
	fake.Script(fakekv.Match{RPC: frame.RPCListApps}, 0, fakekv.Action{Answer: show})
	fake.Script(fakekv.Match{RPC: frame.RPCUpdateAppEnv}, 0, fakekv.Action{Answer: replace})
}

func TestIndexesOfALaterReleaseAreKept(t *testing.T) {
	const later = `[{"name":"a","paths":["words(text)"]},{"name":"b","paths":["n"],"unique":true},{"paths":1,"name":"c"}]`
	fake, ctx := fakekv.Start(t, fakekv.Options{}), t.Context()
	c, err := client.Open(ctx, fake.Metas())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	a, own := admin.New(c), admin.Index{Name: "own", Paths: []string{"n"}}
	acceptAnyIndexes(t, fake, later)

	for range 2 {
		require.NoError(t, a.StartIndex(ctx, "orders", own))
	}
	require.ErrorIs(t, a.StartIndex(ctx, "orders", admin.Index{Name: "b", Paths: own.Paths}), admin.ErrIndexExists)
	listed, err := a.Indexes(ctx, "orders")
	require.NoError(t, err)
	require.Equal(t, []admin.Index{
		{Name: "a", Paths: []string{"words(text)"}}, {Name: "b", Paths: own.Paths}, {Name: "c"}, own,
	}, listed)
	require.NoError(t, a.DropIndex(ctx, "orders", own.Name))
	table, err := a.GetTable(ctx, "orders")
	require.NoError(t, err)
	require.Equal(t, later, table.Envs[setting.RecordIndexesName])
}
