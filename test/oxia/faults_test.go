package oxia

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// placeOf asks one server where the only shard is.
func placeOf(t *testing.T, c *cluster.Cluster, server string) *wire.ShardAssignment {
	s, err := clientOf(t, c, server).GetShardAssignments(bounded(t), &wire.ShardAssignmentsRequest{})
	require.NoError(t, err)
	told, err := s.Recv()
	require.NoError(t, err)
	return told.Namespaces["default"].Assignments[0]
}

func put(k string) *wire.PutRequest { return &wire.PutRequest{Key: k, Value: []byte("v")} }

// TestLeaderDies: what a client knows of positions, versions and sessions holds at the next
// leader, and who does not lead names it.
func TestLeaderDies(t *testing.T) {
	c := start(t, 3, 1)
	names := map[string]string{} // by address
	for _, n := range c.Replicas() {
		names[c.Advertised(n)] = n
	}
	place := placeOf(t, c, c.Replicas()[0])
	first := wire.NewOxiaClientClient(dial(t, place.Leader))
	session, err := first.CreateSession(bounded(t), &wire.CreateSessionRequest{Shard: place.Shard, SessionTimeoutMs: 300_000})
	require.NoError(t, err)
	owned := put("owned")
	owned.SessionId = &session.SessionId
	for _, p := range []*wire.PutRequest{put("a"), owned, put("b")} {
		_, err := first.Write(bounded(t), &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{p}})
		require.NoError(t, err)
	}
	before := changes(t, first, place.Shard, 4)
	c.Stop(names[place.Leader])
	delete(names, place.Leader)

	var follower, leader string
	c.Eventually("another leader", func() error {
		for addr, n := range names {
			follower, leader = addr, placeOf(t, c, n).Leader
			if leader != place.Leader && leader != follower {
				return nil
			}
		}
		return fmt.Errorf("%s leads", leader)
	})
	second := wire.NewOxiaClientClient(dial(t, leader))
	require.Equal(t, before, changes(t, second, place.Shard, 4))
	_, err = second.KeepAlive(bounded(t), &wire.SessionHeartbeat{Shard: place.Shard, SessionId: session.SessionId})
	require.NoError(t, err)
	got, err := second.Write(bounded(t), &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{put("a")}})
	require.NoError(t, err)
	require.Equal(t, int64(4), got.Puts[0].Version.VersionId)

	got, err = wire.NewOxiaClientClient(dial(t, follower)).Write(bounded(t), &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{put("a")}})
	require.NoError(t, err)
	require.Equal(t, int64(5), got.Puts[0].Version.VersionId, "it is passed on")
}

// TestClientsThatNeverRetry: whoever asks a server that does not lead the shard hears
// nothing of the leader's death, and no write is lost or done twice.
func TestClientsThatNeverRetry(t *testing.T) {
	skip.IfShort(t)
	c := start(t, 3, 1)
	place := placeOf(t, c, c.Replicas()[0])
	var leader, follower string
	for _, n := range c.Replicas() {
		if c.Addr(n) == place.Leader {
			leader = n
		} else {
			follower = c.Addr(n)
		}
	}
	k := wire.NewOxiaClientClient(dial(t, follower))
	followed, err := k.GetNotifications(bounded(t), &wire.NotificationsRequest{Shard: place.Shard})
	require.NoError(t, err)
	_, err = followed.Recv()
	require.NoError(t, err)

	const writers, each = 8, 100
	var wg sync.WaitGroup
	stopped := make(chan struct{})
	for range writers {
		wg.Go(func() {
			for i := range each {
				if i == each/2 {
					<-stopped
				}
				next := &wire.PutRequest{Key: "q", PartitionKey: proto.String("q"), SequenceKeyDelta: []uint64{1}}
				_, err := k.Write(bounded(t), &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{next}})
				if !assert.NoError(t, err) {
					return
				}
				read, err := k.Read(bounded(t), &wire.ReadRequest{Shard: &place.Shard, Gets: []*wire.GetRequest{{Key: "q", ComparisonType: wire.KeyComparisonType_HIGHER}}})
				if assert.NoError(t, err) {
					_, err = read.Recv()
					assert.NoError(t, err)
				}
			}
		})
	}
	go func() {
		defer close(stopped)
		c.Isolate(leader) // it answers nobody, and what it had begun is in doubt
	}()
	wg.Wait()
	seen := 0
	for range writers * each {
		b, err := followed.Recv()
		require.NoError(t, err)
		seen += len(b.Notifications)
	}
	require.Equal(t, writers*each, seen)
	list, err := k.List(bounded(t), &wire.ListRequest{Shard: &place.Shard})
	require.NoError(t, err)
	keys, err := list.Recv()
	require.NoError(t, err)
	require.Len(t, keys.Keys, writers*each)
}

// changes are the first of a shard, in text.
func changes(t *testing.T, c wire.OxiaClientClient, shard int64, n int) (all []string) {
	ctx, cancel := context.WithCancel(bounded(t))
	defer cancel()
	s, err := c.GetNotifications(ctx, &wire.NotificationsRequest{Shard: shard, StartOffsetExclusive: proto.Int64(-1)})
	require.NoError(t, err)
	for range n {
		b, err := s.Recv()
		require.NoError(t, err)
		text, err := proto.MarshalOptions{Deterministic: true}.Marshal(b)
		require.NoError(t, err)
		all = append(all, string(text))
	}
	return all
}

// verbatim sends bytes as they are.
type verbatim struct{}

func (verbatim) Marshal(v any) ([]byte, error) { return v.([]byte), nil }
func (verbatim) Unmarshal([]byte, any) error   { return nil }
func (verbatim) Name() string                  { return "proto" }

// TestRefusals: what makes no sense is the client's fault, and changes nothing.
func TestRefusals(t *testing.T) {
	c := start(t, 1, 1)
	place := placeOf(t, c, c.Replicas()[0])
	cc := dial(t, place.Leader)
	k := wire.NewOxiaClientClient(cc)
	write := func(p *wire.PutRequest) error {
		_, err := k.Write(bounded(t), &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{put("kept"), p}})
		return err
	}
	name := proto.String("p")
	for what, p := range map[string]*wire.PutRequest{
		"sequence without partition key": {Key: "q", SequenceKeyDelta: []uint64{1}},
		"sequence that does not go on":   {Key: "q", SequenceKeyDelta: []uint64{0, 1}, PartitionKey: name},
	} {
		require.Equal(t, codes.InvalidArgument, status.Code(write(p)), what)
	}
	good, err := proto.Marshal(&wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{put("key")}})
	require.NoError(t, err)
	for i := range good {
		if string(good[i:i+3]) == "key" {
			good[i] = 0xff
			break
		}
	}
	err = cc.Invoke(bounded(t), "/io.oxia.proto.v1.OxiaClient/Write", good, nil, grpc.ForceCodec(verbatim{}))
	require.Equal(t, codes.InvalidArgument, status.Code(err), "%v", err)

	list, err := k.List(bounded(t), &wire.ListRequest{Shard: &place.Shard})
	require.NoError(t, err)
	_, err = list.Recv()
	require.ErrorContains(t, err, "EOF")
}
