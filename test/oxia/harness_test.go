// Package oxia tries the front for Oxia's clients on whole clusters: what a real server
// answered to real clients is replayed, and servers are stopped beneath a client.
package oxia

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// patience is for what must come. It also bounds streams that last for a whole test.
const patience = 2 * time.Minute

// start runs a cluster with a namespace of so many shards.
func start(t *testing.T, replicas, shards int) *cluster.Cluster {
	return startInOrder(t, replicas, shards, "hierarchical")
}

func startInOrder(t *testing.T, replicas, shards int, order string) *cluster.Cluster {
	c := cluster.Start(t, cluster.Options{Replicas: replicas})
	createNamespace(t, c, shards, order)
	return c
}

func createNamespace(t *testing.T, c *cluster.Cluster, shards int, order string) {
	a, replicas := admin.New(c.Connect()), len(c.Replicas())
	c.Eventually("namespace", func() error {
		_, err := a.CreateTable(t.Context(), "default", admin.CreateOptions{
			Partitions: shards, Replicas: replicas, Envs: map[string]string{setting.ModelName: "ordered", setting.KeyOrderName: order},
		})
		return err
	})
	require.NoError(t, a.WaitReady(t.Context(), "default"))
}

func dial(t *testing.T, addr string, options ...grpc.DialOption) *grpc.ClientConn {
	// Under a name that may lead to several servers: one who knows a single address is not
	// sent to the server behind it.
	options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithAuthority("oxia"))
	cc, err := grpc.NewClient(addr, options...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = cc.Close() })
	return cc
}

// clientOf returns a client of the named server, in real or in virtual time.
func clientOf(t *testing.T, c *cluster.Cluster, server string) wire.OxiaClientClient {
	return wire.NewOxiaClientClient(dial(t, "passthrough:///"+c.Addr(server), grpc.WithContextDialer(c.Dial)))
}

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}
