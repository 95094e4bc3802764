package oxia

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// atFollower is a client of a server that does not lead the only shard.
type atFollower struct {
	wire.OxiaClientClient
	cluster          *cluster.Cluster
	shard            *int64
	leader, follower string // names
}

func startAtFollower(t *testing.T) atFollower { return connectToFollower(t, start(t, 3, 1)) }

func connectToFollower(t *testing.T, c *cluster.Cluster) atFollower {
	place := placeOf(t, c, c.Replicas()[0])
	i := slices.IndexFunc(c.Replicas(), func(n string) bool { return c.Advertised(n) == place.Leader })
	k := atFollower{cluster: c, shard: &place.Shard, leader: c.Replicas()[i], follower: c.Replicas()[(i+1)%3]}
	k.OxiaClientClient = clientOf(t, c, k.follower)
	return k
}

func (k atFollower) put(t *testing.T, puts ...*wire.PutRequest) {
	_, err := k.Write(bounded(t), &wire.WriteRequest{Shard: k.shard, Puts: puts})
	require.NoError(t, err)
}

func (k atFollower) stream(t *testing.T) grpc.BidiStreamingClient[wire.WriteRequest, wire.WriteResponse] {
	s, err := k.WriteStream(metadata.AppendToOutgoingContext(bounded(t), "namespace", "default", "shard-id", fmt.Sprint(*k.shard)))
	require.NoError(t, err)
	return s
}

func next(sequence string) *wire.PutRequest {
	return &wire.PutRequest{Key: sequence, PartitionKey: &sequence, SequenceKeyDelta: []uint64{1}}
}

func TestAtFollower(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	k := startAtFollower(t)
	t.Run("large values", k.testLargeValues)
	t.Run("many large batches", k.testManyLargeBatches)
	t.Run("a put behind a long range delete", k.testLongRangeDelete)
	t.Run("sequence updates without a shard", k.testSequenceUpdates)
	t.Run("more subscribers than may wait at the leader", k.testManySubscribers)
	t.Run("forged calls", k.testForgedCalls)
	t.Run("a renamed table without meta servers", k.testWithoutMetas)
}

// Each value fits into the 4 MiB that the client takes, but not both.
func (k atFollower) testLargeValues(t *testing.T) {
	k.put(t, &wire.PutRequest{Key: "l1", Value: make([]byte, 900<<10)}, &wire.PutRequest{Key: "l2", Value: make([]byte, 3500<<10)})
	q := &wire.ReadRequest{Shard: k.shard}
	for _, name := range []string{"l0", "l1", "l0", "l2", "l0", "l1", "l3"} {
		q.Gets = append(q.Gets, &wire.GetRequest{Key: name, IncludeValue: true})
	}
	var sizes []int
	r, err := k.Read(bounded(t), q)
	for _, m := range received(t, r, err) {
		for _, g := range m.Gets {
			sizes = append(sizes, len(g.Value)>>10)
		}
	}
	require.Equal(t, []int{0, 900, 0, 3500, 0, 900, 0}, sizes)
	s, err := k.RangeScan(bounded(t), &wire.RangeScanRequest{Shard: k.shard, StartInclusive: "l", EndExclusive: "m"})
	require.Len(t, received(t, s, err), 2)
}

func (k atFollower) testLongRangeDelete(t *testing.T) {
	var many []*wire.PutRequest
	for i := range kv.MaxRemoved + 10 {
		many = append(many, put(fmt.Sprint("r", i)))
	}
	for some := range slices.Chunk(many, 1000) {
		k.put(t, some...)
	}
	s := k.stream(t)
	require.NoError(t, s.Send(&wire.WriteRequest{
		DeleteRanges: []*wire.DeleteRangeRequest{{StartInclusive: "r", EndExclusive: "s"}}, Puts: []*wire.PutRequest{{Key: "rx", OpIndex: 1}},
	}))
	require.NoError(t, s.Send(&wire.WriteRequest{Puts: []*wire.PutRequest{put("ry")}}))
	require.Len(t, received(t, s, s.CloseSend()), 2)
	l, err := k.List(bounded(t), &wire.ListRequest{Shard: k.shard, StartInclusive: "r", EndExclusive: "s"})
	require.Equal(t, []string{"rx", "ry"}, received(t, l, err)[0].Keys)
}

func (k atFollower) testSequenceUpdates(t *testing.T) {
	k.put(t, next("u"))
	for _, c := range []wire.OxiaClientClient{k, wire.NewOxiaClientClient(dial(t, k.cluster.Addr(k.follower)))} {
		s, err := c.GetSequenceUpdates(bounded(t), &wire.GetSequenceUpdatesRequest{Key: "u"})
		require.NoError(t, err)
		got, err := s.Recv()
		require.NoError(t, err)
		require.Equal(t, "u-00000000000000000001", got.HighestSequenceKey)
	}
}

func (k atFollower) testManySubscribers(t *testing.T) {
	var streams []grpc.ServerStreamingClient[wire.NotificationBatch]
	for range 140 {
		s, err := k.GetNotifications(bounded(t), &wire.NotificationsRequest{Shard: *k.shard})
		require.NoError(t, err)
		_, err = s.Recv()
		require.NoError(t, err)
		streams = append(streams, s)
	}
	for _, name := range []string{"n1", "n2"} {
		k.put(t, put(name))
		for _, s := range streams {
			got, err := s.Recv()
			require.NoError(t, err)
			require.Equal(t, name, got.Notifications[0].GetKey())
		}
	}
}

// Both calls once ended the process.
func (k atFollower) testForgedCalls(t *testing.T) {
	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	call := func(name string, arg, result frame.Message) error {
		leader := placeOf(t, k.cluster, k.follower).Leader
		return pool.CallPartition(bounded(t), leader, frame.Header{Name: name, AppID: int32(*k.shard >> 16)}, arg, result)
	}
	update := func(steps ...kv.Step) error {
		u := kv.Update{Once: kv.Once{ID: [2]uint64{1, 2}}, Steps: steps}
		return call(frame.RPCArionUpdate, &arion.UpdateRequest{Update: u.AppendTo(nil)}, arion.NewUpdateResponse())
	}
	open := kv.Step{Act: kv.ActOpenSession, Timeout: 2000}
	k.cluster.Eventually("a write", func() error { return update(open, open) })
	require.ErrorContains(t, update(open), "INVALID")
	_ = update(open, open, open) // any answer will do
	noSession := &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowCounters), Upper: []byte{}, Renew: true}
	require.ErrorContains(t, call(frame.RPCArionRange, noSession, arion.NewRangeResponse()), "INVALID")
}

func (k atFollower) testWithoutMetas(t *testing.T) {
	require.NoError(t, admin.New(cluster.Connect(t, k.cluster.Metas())).RenameTable(bounded(t), "default", "other"))
	s, err := k.GetShardAssignments(bounded(t), &wire.ShardAssignmentsRequest{Namespace: "other"})
	require.NoError(t, err)
	_, err = s.Recv()
	require.NoError(t, err)
	k.cluster.Stop(k.cluster.MetaNames()[0])
	k.cluster.Stop(k.leader)
	k.put(t, put("still"))
}

// TestForwardedStream: pipelined requests keep their order and are done once each, with a
// notification of their own, although the leader is cut off in the middle. It runs in virtual
// time, because on an overloaded machine a timeout or a second election rightly ends the stream.
func TestForwardedStream(t *testing.T) {
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		createNamespace(t, c, 1, "hierarchical")
		connectToFollower(t, c).testStreamThroughFailover(t)
	})
}

func (k atFollower) testStreamThroughFailover(t *testing.T) {
	const requests, window = 600, 50
	s, cutAt := k.stream(t), window+seed.Rand(t).IntN(requests-2*window)
	for i := range requests + window {
		if i < requests {
			require.NoError(t, s.Send(&wire.WriteRequest{Puts: []*wire.PutRequest{next("q")}}))
		}
		if i == cutAt {
			k.cluster.Isolate(k.leader)
		}
		if i >= window {
			got, err := s.Recv()
			require.NoError(t, err)
			require.Equal(t, fmt.Sprintf("q-%020d", i-window+1), got.Puts[0].GetKey())
		}
	}
	for _, text := range changes(t, k, *k.shard, requests) {
		var b wire.NotificationBatch
		require.NoError(t, proto.Unmarshal([]byte(text), &b))
		assert.Len(t, b.Notifications, 1)
	}
}
