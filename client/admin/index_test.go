package admin_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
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
	report, err := orders.VerifyIndex(ctx, x.Name)
	require.NoError(t, err)
	require.Equal(t, client.IndexReport{Indexed: 9}, report)

	require.NoError(t, a.DropIndex(ctx, "orders", x.Name))
	require.ErrorIs(t, a.DropIndex(ctx, "orders", x.Name), client.ErrNoIndex)
	require.ErrorIs(t, a.WaitIndex(ctx, "orders", x.Name), client.ErrNoIndex)
}

func TestIndexesOfALaterReleaseAreKept(t *testing.T) {
	const later = `[{"name":"a","paths":["words(text)"]},{"name":"b","paths":["n"],"unique":true},{"paths":1,"name":"c"}]`
	fake, ctx := fakekv.Start(t, fakekv.Options{}), t.Context()
	c, err := client.Open(ctx, fake.Metas())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	a, own := admin.New(c), admin.Index{Name: "own", Paths: []string{"n"}}
	fake.CreateTable("orders", 2)
	require.NoError(t, a.SetEnvs(ctx, "orders", map[string]string{setting.RecordIndexesName: later}))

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
