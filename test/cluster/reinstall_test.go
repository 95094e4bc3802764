package cluster

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// These tests reinstall a cluster under an open client, which reconnects before the new servers have a cluster id.

// withLostCluster gives test a client that has written to the table t, after all servers were stopped and wiped.
func withLostCluster(t *testing.T, metas int, test func(*testing.T, *Cluster, *client.Client)) {
	Virtual(t, Options{Metas: metas, Replicas: 1, Log: io.Discard}, func(t *testing.T, c *Cluster) {
		createSmallTable(t, c)
		old := c.Connect()
		write(t, c, old.Table("t"), 0, 1)
		for _, name := range c.Names() {
			c.Stop(name)
			c.Wipe(name)
		}
		test(t, c, old)
	})
}

func createSmallTable(t *testing.T, c *Cluster) {
	mustShell(t, c, "table", "create", "t", "-r", "1", "--partitions", "4", "--shards", "1")
}

// keepCalling starts call at short intervals. The returned function stops that, and checks that no call has succeeded.
func keepCalling(t *testing.T, call func(context.Context) error) (requireAllFailed func()) {
	calling, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	var calls sync.WaitGroup
	calls.Go(func() {
		for ; calling.Err() == nil; time.Sleep(20 * time.Millisecond) {
			calls.Go(func() {
				if call(t.Context()) == nil {
					t.Error("the new cluster has served a request")
				}
			})
		}
	})
	time.Sleep(2 * time.Second)
	return func() {
		time.Sleep(2 * time.Second)
		stop()
		calls.Wait()
	}
}

func requireNoRecords(t *testing.T, c *Cluster) {
	page, err := c.Connect().Table("t").Query(t.Context(), client.Query{Scan: true})
	require.NoError(t, err)
	require.Empty(t, page.Records)
}

func TestCachedRoutesDoNotLeadIntoAReinstalledCluster(t *testing.T) {
	withLostCluster(t, 1, func(t *testing.T, c *Cluster, old *client.Client) {
		set := func(ctx context.Context) error { return old.Table("t").Set(ctx, []byte("k"), nil, nil) }
		c.Restart("replica1")
		requireAllFailed := keepCalling(t, set)
		c.Restart("meta1")
		c.WaitReady()
		createSmallTable(t, c)
		requireAllFailed()
		require.ErrorIs(t, set(t.Context()), client.ErrOtherCluster)
		requireNoRecords(t, c)
	})
}

// Any replica server coordinates a transaction, even if it has no replica.
func TestServerWithoutReplicasCoordinatesNothingForAnotherCluster(t *testing.T) {
	withLostCluster(t, 1, func(t *testing.T, c *Cluster, old *client.Client) {
		c.Restart("meta1")
		c.Restart(c.AddReplica())
		c.WaitReady()
		createSmallTable(t, c)
		c.Stop("meta1")
		c.Restart("replica1")
		requireAllFailed := keepCalling(t, func(ctx context.Context) error {
			put := client.PutMutation(nil, []byte("v"), 0)
			_, err := old.Table("t").Transaction().Then([]byte("a"), put).Then([]byte("b"), put).Commit(ctx)
			return err
		})
		c.Restart("meta1")
		c.WaitReady()
		requireAllFailed()
		requireNoRecords(t, c)
	})
}

// A meta server holds requests until there is a leader.
func TestFirstMetaLeaderExecutesNothingForAnotherCluster(t *testing.T) {
	withLostCluster(t, 3, func(t *testing.T, c *Cluster, old *client.Client) {
		c.Restart("meta1")
		listNodes := func(cl *client.Client) func(context.Context) error {
			return func(ctx context.Context) error {
				_, err := admin.New(cl).ListNodes(ctx)
				return err
			}
		}
		requireAllFailed := keepCalling(t, listNodes(old))
		first := make(chan error, 1)
		fresh := c.Connect()
		go func() { first <- listNodes(fresh)(t.Context()) }()
		time.Sleep(time.Second)
		c.Restart("meta2")
		c.Restart("meta3")
		requireAllFailed()
		require.NoError(t, <-first, "a client without a cluster")
		require.ErrorIs(t, listNodes(old)(t.Context()), client.ErrOtherCluster)
	})
}

// The new catalog reaches the version of the lost one, so the meta server takes the node for up to date.
func TestServerWithoutReplicasJoinsAReinstalledCluster(t *testing.T) {
	Virtual(t, Options{Metas: 1, Replicas: 1, Log: io.Discard}, func(t *testing.T, c *Cluster) {
		time.Sleep(10 * time.Second)
		c.Stop("meta1")
		c.Wipe("meta1")
		c.Restart("meta1")
		time.Sleep(10 * time.Second)
		_, err := admin.New(c.Connect()).Command(t.Context(), c.Addr("replica1"), "server-info")
		require.NoError(t, err)
	})
}

func TestCommandOnTheLocalSocketWaitsForTheFirstMetaLeader(t *testing.T) {
	withLostCluster(t, 3, func(t *testing.T, c *Cluster, _ *client.Client) {
		c.Restart("meta1")
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return c.Dial(ctx, c.Addr("meta1")) }
		local := admin.New(Connect(t, []string{client.Local + "admin.sock"}, client.WithDialer(dial)))
		done := make(chan error, 1)
		go func() {
			_, err := local.MetaCommand(t.Context(), "node.list")
			done <- err
		}()
		time.Sleep(time.Second)
		c.Restart("meta2")
		c.Restart("meta3")
		require.NoError(t, <-done)
	})
}
