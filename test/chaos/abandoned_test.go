package chaos

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// The leading meta server falls silent without closing its connections, while a follower passes a
// request on to it. The follower must turn to the new leader instead of waiting for the old one.
func TestRequestFollowsTheMetaLeader(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Metas: 3, Replicas: 1})
		a := admin.New(c.Connect())
		info, err := a.ClusterInfo(t.Context())
		require.NoError(t, err)
		leader := slices.Index(c.Metas(), info.Get("primary_meta_server"))
		follower := c.Metas()[(leader+1)%3]
		_, err = a.Command(t.Context(), follower, "meta.list") // opens the connection to the leader
		require.NoError(t, err)

		w.Net.Partition([]*memnet.Host{c.Host(c.MetaNames()[leader])}, []*memnet.Host{c.Host(c.MetaNames()[(leader+1)%3]), c.Host(c.MetaNames()[(leader+2)%3])})
		began := time.Now()
		_, err = a.Command(t.Context(), follower, "meta.list")
		require.NoError(t, err)
		require.Less(t, time.Since(began), 3*time.Second, "in virtual time")
	})
}

// A meta server that is cut off gets two requests, and their sender gives up. When the network has
// healed, it must not carry them out behind the operator's back.
func TestAbandonedRequestsAreDropped(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Metas: 3, Replicas: 3})
		a, err := admin.Open(t.Context(), c.Metas(), c.ClientOptions()...)
		require.NoError(t, err)
		defer func() { require.NoError(t, a.Close()) }()
		_, err = a.CreateTable(t.Context(), "t", admin.CreateOptions{})
		require.NoError(t, err)
		info, err := a.ClusterInfo(t.Context())
		require.NoError(t, err)
		leader := slices.Index(c.Metas(), info.Get("primary_meta_server"))
		follower := c.MetaNames()[(leader+1)%3]
		atFollower, err := admin.Open(t.Context(), []string{c.Addr(follower)}, c.ClientOptions()...)
		require.NoError(t, err)
		defer func() { require.NoError(t, atFollower.Close()) }()
		w.Net.Partition([]*memnet.Host{c.Host(follower)}, []*memnet.Host{c.Host(c.MetaNames()[leader]), c.Host(c.MetaNames()[(leader+2)%3])})
		time.Sleep(5 * time.Second) // it no longer knows a leader

		briefly := func(send func(context.Context) error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			require.Error(t, send(ctx))
		}
		briefly(func(ctx context.Context) error {
			_, err := a.Command(ctx, c.Addr(follower), "node.drain", c.Addr("replica1"), "leaders")
			return err
		})
		briefly(func(ctx context.Context) error { return atFollower.RenameTable(ctx, "t", "u") })
		time.Sleep(100 * time.Millisecond)
		w.Net.Heal()
		time.Sleep(2 * dispatch.WriteTimeout)

		drains, err := a.Drains(t.Context())
		require.NoError(t, err)
		assert.Empty(t, drains)
		_, err = a.GetTable(t.Context(), "t")
		assert.NoError(t, err)
	})
}
