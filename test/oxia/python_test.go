package oxia

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/cluster"
)

// received is all messages of a stream that ends.
func received[T any](t *testing.T, s grpc.ServerStreamingClient[T], err error) (all []*T) {
	require.NoError(t, err)
	for {
		m, err := s.Recv()
		if err == io.EOF {
			return all
		}
		require.NoError(t, err)
		all = append(all, m)
	}
}

// TestPythonOnManyShards: Python's client, which hashes in a way of its own, has all records
// of a namespace in common with the others.
func TestPythonOnManyShards(t *testing.T) {
	cluster.Virtual(t, cluster.Options{Replicas: 1}, testPythonOnManyShards)
}

func testPythonOnManyShards(t *testing.T, c *cluster.Cluster) {
	createNamespace(t, c, 4, "hierarchical")
	others, ctx := connect(t, c), bounded(t)
	target := "passthrough:///" + c.Addr(c.Replicas()[0])
	conn := dial(t, target, grpc.WithContextDialer(c.Dial), grpc.WithUserAgent("grpc-python/1.70.0"))
	k := wire.NewOxiaClientClient(conn)
	s, err := k.GetShardAssignments(ctx, &wire.ShardAssignmentsRequest{})
	require.NoError(t, err)
	told, err := s.Recv()
	require.NoError(t, err)
	require.Len(t, told.Namespaces["default"].Assignments, 1)
	shard := &told.Namespaces["default"].Assignments[0].Shard

	changes, err := k.GetNotifications(ctx, &wire.NotificationsRequest{Shard: *shard})
	require.NoError(t, err)
	first, err := changes.Recv()
	require.NoError(t, err)
	session, err := k.CreateSession(ctx, &wire.CreateSessionRequest{Shard: *shard, SessionTimeoutMs: 2000})
	require.NoError(t, err)
	const each = 20
	for i := range each {
		_, err := others.Put(ctx, fmt.Sprintf("go%02d", i), []byte("v"), client.Under("i", fmt.Sprintf("%d%02d", i%2, i)))
		require.NoError(t, err)
		p := put(fmt.Sprintf("py%02d", i))
		if i%2 == 0 {
			p.SessionId = &session.SessionId
		}
		if i%5 == 0 {
			p.PartitionKey = proto.String("placed")
		}
		got, err := k.Write(ctx, &wire.WriteRequest{Shard: shard, Puts: []*wire.PutRequest{p}})
		require.NoError(t, err)
		require.Equal(t, wire.Status_OK, got.Puts[0].Status)
	}
	for i := range each {
		_, err := others.GetWith(ctx, fmt.Sprintf("py%02d", i), map[bool]string{true: "placed", false: fmt.Sprintf("py%02d", i)}[i%5 == 0])
		require.NoError(t, err)
		for _, name := range []string{"go%02d", "py%02d"} {
			r, err := k.Read(ctx, &wire.ReadRequest{Shard: shard, Gets: []*wire.GetRequest{{Key: fmt.Sprintf(name, i), IncludeValue: true}}})
			require.Equal(t, "v", string(received(t, r, err)[0].Gets[0].Value), name, i)
		}
	}
	l, err := k.List(ctx, &wire.ListRequest{Shard: shard, StartInclusive: "go18", EndExclusive: "py02"})
	require.Equal(t, []string{"go18", "go19", "py00", "py01"}, received(t, l, err)[0].Keys)
	l, err = k.List(ctx, &wire.ListRequest{Shard: shard, StartInclusive: "008", EndExclusive: "013", SecondaryIndexName: proto.String("i")})
	require.Equal(t, []string{"go08", "go10", "go12"}, received(t, l, err)[0].Keys)
	r, err := k.RangeScan(ctx, &wire.RangeScanRequest{Shard: shard, StartInclusive: "py"})
	require.Len(t, received(t, r, err)[0].Records, each)
	g, err := k.Read(ctx, &wire.ReadRequest{Shard: shard, Gets: []*wire.GetRequest{
		{Key: "go99", ComparisonType: wire.KeyComparisonType_FLOOR}, {Key: "go03", ComparisonType: wire.KeyComparisonType_HIGHER},
	}})
	near := received(t, g, err)[0].Gets
	require.Equal(t, []string{"go19", "go04"}, []string{near[0].GetKey(), near[1].GetKey()})
	out, err := k.Write(ctx, &wire.WriteRequest{Shard: shard, Deletes: []*wire.DeleteRequest{{Key: "py05"}, {Key: "py01"}, {Key: "none"}}})
	require.NoError(t, err)
	require.Equal(t, []wire.Status{wire.Status_OK, wire.Status_OK, wire.Status_KEY_NOT_FOUND}, []wire.Status{out.Deletes[0].Status, out.Deletes[1].Status, out.Deletes[2].Status})

	seen, last := map[string]bool{}, first.Offset
	for len(seen) < 2*each {
		b, err := changes.Recv()
		require.NoError(t, err)
		require.Greater(t, b.Offset, last)
		last = b.Offset
		for _, n := range b.Notifications {
			seen[*n.Key] = true
		}
	}
	again, err := k.GetNotifications(ctx, &wire.NotificationsRequest{Shard: *shard, StartOffsetExclusive: &last})
	require.NoError(t, err)
	_, err = others.Put(ctx, "later", nil)
	require.NoError(t, err)
	for found := false; !found; {
		b, err := again.Recv()
		require.NoError(t, err)
		for _, n := range b.Notifications {
			found = found || *n.Key == "later"
		}
	}

	alive := time.Now().Add(3 * time.Second)
	for time.Now().Before(alive) {
		_, err := k.KeepAlive(ctx, &wire.SessionHeartbeat{Shard: *shard, SessionId: session.SessionId})
		require.NoError(t, err)
		time.Sleep(200 * time.Millisecond)
	}
	_, err = others.Get(ctx, "py02")
	require.NoError(t, err)
	_, err = k.CloseSession(ctx, &wire.CloseSessionRequest{Shard: *shard, SessionId: session.SessionId})
	require.NoError(t, err)
	_, err = others.Get(ctx, "py02")
	require.ErrorIs(t, err, client.ErrNotFound)
}
