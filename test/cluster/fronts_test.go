package cluster

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/arionkv/arion/idl/oxia"
)

// Each server is asked in turn, so most requests are forwarded to a leader.
func TestFrontsRunInVirtualTime(t *testing.T) {
	Simulate(t, 1, func(t *testing.T, w *World) {
		c := w.Start(Options{Log: quiet()})
		mustShell(t, c, "create", "default", "--model", "ordered", "--partition_count", "1")
		mustShell(t, c, "create", "users", "--model", "bins")
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			return w.Host("client").Dial(ctx, "tcp", address)
		}
		for i, name := range c.Replicas() {
			conn, err := grpc.NewClient("passthrough:///"+c.Addr(name), grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
			require.NoError(t, err)
			defer func() { require.NoError(t, conn.Close()) }()
			stub := oxia.NewOxiaClientClient(conn)
			stream, err := stub.GetShardAssignments(t.Context(), &oxia.ShardAssignmentsRequest{Namespace: "default"})
			require.NoError(t, err)
			told, err := stream.Recv()
			require.NoError(t, err)
			shard := told.Namespaces["default"].Assignments[0].Shard
			reply, err := stub.Write(t.Context(), &oxia.WriteRequest{Shard: &shard, Puts: []*oxia.PutRequest{{Key: "k"}}})
			require.NoError(t, err)
			require.EqualValues(t, i, reply.Puts[0].Version.ModificationsCount)

			mustShell(t, c, "bins", "operate", "--table", "users", "set", "ada", "add", "visits=1111")
			c.PowerOff(name)
			time.Sleep(10 * time.Second)
			c.Restart(name)
			time.Sleep(10 * time.Second)
		}
		require.Contains(t, mustShell(t, c, "bins", "get", "--table", "users", "set", "ada"), "3333")
	})
}
