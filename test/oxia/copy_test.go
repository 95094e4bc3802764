package oxia

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// TestCopyOfNamespace: a copy has the records, versions and indexes of a namespace, and
// follows what becomes of it.
func TestCopyOfNamespace(t *testing.T) {
	skip.IfShort(t)
	c := start(t, 1, 4)
	k := cluster.Connect(t, c.Metas())
	_, err := admin.New(k).CreateTable(t.Context(), "copy", admin.CreateOptions{Partitions: 4, Replicas: 1, Envs: map[string]string{setting.ModelName: "ordered"}})
	require.NoError(t, err)
	require.NoError(t, admin.New(k).WaitReady(t.Context(), "copy"))
	from, to, ctx := k.Table("default").Ordered(), k.Table("copy").Ordered(), bounded(t)
	session, err := from.Session("me", 30*time.Second)
	require.NoError(t, err)
	defer session.Close(context.Background())
	put := func(k string, options ...client.WriteOption) {
		_, err := from.Put(ctx, k, []byte("v of "+k), options...)
		require.NoError(t, err)
	}
	for i := range 30 {
		put(fmt.Sprintf("/n/%d", i), client.Under("i", fmt.Sprintf("%02d", i/2)))
	}
	put("owned", client.OwnedBy(session))
	const highest = 1 << 40
	put("much changed", client.Keeping(highest, 7))
	put("elsewhere", client.With("another key"))

	o := live.Oxia{
		From: c.Addr(c.Replicas()[0]), Namespace: "default", Indexes: []string{"i"}, To: to, Count: 4,
		State: live.OxiaState{}, Copied: func(int) {}, Keep: func(live.OxiaState) error { return nil },
	}
	o.Natural = true
	require.ErrorContains(t, o.Run(ctx, false), "hierarchical order")
	o.Natural = false
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() { done <- o.Run(ctx, true) }()
	same := func() error {
		if a, b := shown(from, ctx), shown(to, ctx); a != b {
			return fmt.Errorf("copy has\n%s\nnot\n%s", b, a)
		}
		return nil
	}
	c.Eventually("the copy is complete", same)
	r, err := to.GetWith(ctx, "elsewhere", "another key")
	require.NoError(t, err)
	require.Equal(t, "v of elsewhere", string(r.Value))
	require.Equal(t, text(t, from.Index("i").Scan(ctx, "", "")), text(t, to.Index("i").Scan(ctx, "", "")))

	put("/n/1")
	put("new")
	require.NoError(t, from.Delete(ctx, "/n/2"))
	require.NoError(t, from.DeleteRange(ctx, "/n/25", "/n//"))
	c.Eventually("the copy has followed", same)
	cancel()
	require.NoError(t, <-done)

	require.False(t, o.VersionsMayRecur)
	for i := range 30 { // in all partitions
		version, err := to.Put(bounded(t), fmt.Sprintf("/n/%d", i), nil)
		require.NoError(t, err)
		require.Greater(t, version, int64(highest))
	}
}

// shown is all records of a table, in text, or why they cannot be read.
func shown(o *client.Ordered, ctx context.Context) string {
	var out strings.Builder
	for r, err := range o.Scan(ctx, "", "") {
		if err != nil {
			return err.Error()
		}
		fmt.Fprintln(&out, r.Key, string(r.Value), r.Version, r.Modifications, r.Identity, r.Ephemeral)
	}
	return out.String()
}
