package meta

import (
	"context"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

// holdings is what a replica server tells of its disk.
func (n *fakeNode) holdings() *arion.HoldingsResponse {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := &arion.HoldingsResponse{Err: base.ErrorCodeOf(code.OK), Node: n.endpoint, ClusterName: n.cluster, Obeyed: &arion.CatalogPosition{},
		Tables: slices.Collect(maps.Values(n.tables)), Replicas: n.held, Nodes: n.others, Catalog: n.catalog}
	if n.obeyed != nil {
		r.Obeyed = n.obeyed
	}
	for _, a := range n.held {
		r.Held = append(r.Held, &arion.HeldReplica{TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard,
			Group: a.Group, ReplicaID: a.ReplicaID, Sound: true, Members: a.InitialMembers})
	}
	return r
}

func (n *fakeNode) holds(table int32) bool {
	return n.lookup(func() bool {
		return slices.ContainsFunc(n.held, func(a *arion.ReplicaAssignment) bool { return a.TableID == table })
	})
}

// loseMetas stops all metas and takes their directories away.
func (c *cluster) loseMetas() {
	for i, s := range c.metas {
		c.stop(i, s)
		c.metas[i] = nil
		c.confs[i].Node.Dir = c.t.TempDir()
	}
}

// TestRebuild: all meta servers are lost with their disks. One of them goes on with what the replica servers know, which ask it
// for orders all the time.
func TestRebuild(t *testing.T) {
	withCluster(t, 3, 3, func(t *testing.T, c *cluster) {
		_, kept := c.create(c.leader(), "kept", 4, 3, true)
		_, dropped := c.create(c.leader(), "dropped", 2, 2, true)
		c.must(c.leader(), "RPC_CM_DROP_APP", &admin.ConfigurationDropAppRequest{AppName: "dropped", Options: admin.NewDropAppOptions()}, admin.NewConfigurationDropAppResponse())
		c.loseMetas()

		rebuild := func(from []string, confirm bool) (Survivor, error) {
			return Rebuild(context.Background(), c.confs[0], c.deps(), from, confirm)
		}
		s, err := rebuild(nil, false)
		require.NoError(t, err)
		require.Empty(t, s.Notes)
		require.True(t, s.State.Table(kept).Live())
		require.False(t, s.State.Table(dropped).Live())
		left, err := os.ReadDir(c.confs[0].Node.Dir)
		require.NoError(t, err)
		require.Empty(t, left, "nothing was done yet")

		_, err = rebuild([]string{"127.0.0.1:1"}, true)
		require.ErrorContains(t, err, "no replica server was found")
		_, err = rebuild([]string{c.nodes[1].endpoint.RPCAddress}, true) // which knows the others
		require.NoError(t, err)
		_, err = rebuild(nil, true)
		require.ErrorContains(t, err, "already belongs to a meta server")

		c.start(0)
		require.Equal(t, 0, c.leader())
		state := c.metas[0].group.State()
		for _, n := range c.nodes {
			require.Eventually(t, func() bool {
				return n.lookup(func() bool { return n.version >= int64(state.Version) }) && n.holds(kept)
			}, patience, 10*time.Millisecond)
		}
		got, next := c.create(0, "next", 2, 3, true)
		require.Equal(t, code.OK, got)
		require.Greater(t, next, dropped)
	})
}

// TestMergeIntoACatalogInUse: the directory of a meta server was put back from an old copy. Replica servers refuse it, and an
// order makes it learn from them what it has forgotten.
func TestMergeIntoACatalogInUse(t *testing.T) {
	withCluster(t, 1, 3, func(t *testing.T, c *cluster) {
		_, one := c.create(c.leader(), "one", 2, 3, true)
		c.stop(0, c.metas[0])
		old := t.TempDir()
		require.NoError(t, os.CopyFS(old, os.DirFS(c.confs[0].Node.Dir)))
		c.start(0)
		_, two := c.create(c.leader(), "two", 2, 3, true)
		c.must(0, "RPC_CM_RENAME_APP", &admin.ConfigurationRenameAppRequest{OldAppName: "one", NewAppName_: "uno"}, admin.NewConfigurationRenameAppResponse())
		require.Contains(t, c.command(0, "catalog.merge"), "nothing to merge")

		c.stop(0, c.metas[0])
		c.confs[0].Node.Dir = old
		c.start(0)
		for _, n := range c.nodes {
			require.Eventually(t, func() bool { return n.lookup(func() bool { return n.lastErr == code.InconsistentState }) }, patience, 10*time.Millisecond)
			require.True(t, n.holds(two))
		}
		ctx := context.Background()
		require.Equal(t, c.confs[0].RPC.Listen, Running(ctx, c.confs[0], c.trust()))
		said, err := Merge(ctx, c.trust(), c.confs[0].RPC.Listen, nil, false)
		require.NoError(t, err)
		require.Contains(t, said, "nothing was changed")
		require.Nil(t, c.metas[0].group.State().Table(two))
		said, err = Merge(ctx, c.trust(), c.confs[0].RPC.Listen, nil, true)
		require.NoError(t, err)
		require.Contains(t, said, "two is restored")
		c.leader()
		state := c.metas[0].group.State()
		require.Equal(t, one, state.TableNamed("uno").ID)
		require.Equal(t, catalog.StatusAvailable, state.TableNamed("two").Status)
		for _, n := range c.nodes {
			require.Eventually(t, func() bool { return n.lookup(func() bool { return n.lastErr == code.OK }) && n.holds(two) }, patience, 10*time.Millisecond)
		}
		_, err = Merge(ctx, c.trust(), c.confs[0].RPC.Listen, []string{"127.0.0.1:1"}, true)
		require.Error(t, err)
	})
}
