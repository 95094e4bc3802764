package oxia

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// subscribe takes the empty first message of a stream that begins at the present.
func (c client) subscribe(after *int64) grpc.ServerStreamingClient[wire.NotificationBatch] {
	s, err := c.GetNotifications(c.ctx, &wire.NotificationsRequest{Shard: c.shard, StartOffsetExclusive: after})
	require.NoError(c.t, err)
	if after == nil {
		require.Empty(c.t, receive(c.t, s).Notifications)
	}
	return s
}

func keysOf(b *wire.NotificationBatch) (keys []string) {
	for _, n := range b.Notifications {
		keys = append(keys, n.GetKey())
	}
	return keys
}

func TestNotificationsResumeAtAnotherServer(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.KeyOrderName: "natural"}})
	c, elsewhere := leader.dial("root"), other.dial("bob")
	c.write(puts("before"))
	s := elsewhere.subscribe(nil)
	var told []*wire.NotificationBatch
	for _, step := range []struct {
		*wire.WriteRequest
		want wire.NotificationType
	}{
		{puts("/a/b"), wire.NotificationType_KEY_CREATED},
		{puts("/a/b"), wire.NotificationType_KEY_MODIFIED},
		{deletes("/a/b"), wire.NotificationType_KEY_DELETED},
		{deletesRange("/a/b", "c"), wire.NotificationType_KEY_RANGE_DELETED},
	} {
		c.write(step.WriteRequest)
		b := receive(t, s)
		require.Equal(t, []string{"/a/b"}, keysOf(b))
		require.Equal(t, step.want, b.Notifications[0].Value.Type)
		told = append(told, b)
	}
	require.Equal(t, "c", told[3].Notifications[0].Value.GetKeyRangeLast())
	for i := range 3 {
		require.True(t, proto.Equal(told[i+1], receive(t, c.subscribe(&told[i].Offset))), i)
	}
}

func TestWholeSubscriptionMissesNothingAfterABreak(t *testing.T) {
	t.Parallel()
	c := serve(t, gatetest.Options{Shards: 4}).dial("root").at(wholePartition)
	s, missing := c.subscribe(nil), strings.Split("abcdefghijklmnop", "")
	c.write(puts(missing...))
	for offset, n := int64(0), 1; len(missing) > 0; n++ {
		b := receive(t, s)
		require.Greater(t, b.Offset, offset)
		require.Equal(t, c.shard, b.Shard)
		offset, missing = b.Offset, slices.DeleteFunc(missing, func(k string) bool { return slices.Contains(keysOf(b), k) })
		if n == 5 {
			s = c.subscribe(&offset)
		}
	}
}

func TestSequenceUpdatesFindTheirShard(t *testing.T) {
	leader, other := pair(t, gatetest.Options{Shards: 2})
	writer := leader.dial("root").at(1)
	writer.write(puts("q-9x", "qq-00000000000000000007")) // near, and not of it
	var streams []grpc.ServerStreamingClient[wire.GetSequenceUpdatesResponse]
	for _, shard := range []int64{0, writer.shard, writer.at(wholePartition).shard} {
		for _, c := range []client{writer, other.dial("bob")} {
			s, err := c.GetSequenceUpdates(c.ctx, &wire.GetSequenceUpdatesRequest{Shard: shard, Key: "q"})
			require.NoError(t, err)
			streams = append(streams, s)
		}
	}
	for range 2 {
		want := writer.write(nextOf("q")).Puts[0].GetKey()
		for i, s := range streams {
			require.Equal(t, want, receive(t, s).HighestSequenceKey, "stream %d", i)
		}
	}
}

func TestCloseSendsEndlessStreamsElsewhere(t *testing.T) {
	n, c := alone(t)
	n.assigned.Store(1)
	changes, writes, shards := c.subscribe(nil), c.writeStream(), c.assignments("t")
	require.NoError(t, writes.Send(puts("k")))
	receive(t, writes)
	receive(t, changes)
	receive(t, shards)
	n.service.close()
	for _, err := range []error{errorOf(changes.Recv()), errorOf(writes.Recv()), errorOf(shards.Recv())} {
		require.Equal(t, codes.Unavailable, status.Code(err))
	}
}

func TestNotificationsAreKeptForAnHour(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	c := serve(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }}).dial("root")
	var last *wire.Version
	for i, k := range []string{"old", "kept", "new"} {
		skew.Store(int64(i) * int64(40*time.Minute))
		last = c.write(puts(k)).Puts[0].Version
	}
	require.Equal(t, []string{"kept"}, keysOf(receive(t, c.subscribe(new(int64(-1))))))

	// An offset of a whole namespace is a time, and what was written just before it comes again.
	offset := (int64(last.ModifiedTimestamp) + overlap.Milliseconds()) * wholeStep
	got := receive(t, c.at(wholePartition).subscribe(&offset))
	require.Equal(t, []string{"new"}, keysOf(got))
	require.Equal(t, last.ModifiedTimestamp, got.Timestamp)
}

func TestResumedSubscriberLearnsOfExpiredNotifications(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	n := serve(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }})
	c, java := n.dial("root"), n.dial("root", grpc.WithUserAgent("grpc-java-netty/1"))
	for i, k := range []string{"1", "2", "3", "4", "5"} {
		skew.Store(int64(max(i-2, 0)) * int64(40*time.Minute)) // the first three expire
		c.write(puts(k))
	}
	for _, c := range []client{c, java, n.dialPython("root")} {
		for _, offset := range []int64{0, 2} {
			s := c.subscribe(&offset)
			require.True(t, proto.Equal(&wire.NotificationBatch{Shard: c.shard, Offset: 3}, receive(t, s)), offset)
			require.Equal(t, []string{"4"}, keysOf(receive(t, s)))
		}
	}

	// Without a gap, only clients that wait for a first message get one.
	require.Equal(t, []string{"4"}, keysOf(receive(t, c.subscribe(new(int64(3))))))
	for _, offset := range []int64{3, 5} {
		first := receive(t, java.subscribe(&offset))
		require.Empty(t, first.Notifications)
		require.Equal(t, offset, first.Offset)
		require.NotZero(t, first.Timestamp)
	}

	skew.Store(int64(5 * time.Hour))
	c.write(puts("6"))
	s := c.subscribe(new(int64(4)))
	require.True(t, proto.Equal(&wire.NotificationBatch{Shard: c.shard, Offset: 5}, receive(t, s)))
	require.Equal(t, []string{"6"}, keysOf(receive(t, s)))

	skew.Store(int64(10 * time.Hour)) // no batch is left
	n.Await("the last batch to expire", func() bool { return receive(t, c.subscribe(new(int64(4)))).Offset == 6 })
}

// slowStream calls stall while it sends a batch.
type slowStream struct {
	grpc.ServerStream
	ctx   context.Context
	stall func(*wire.NotificationBatch)
}

func (s slowStream) Context() context.Context { return s.ctx }

func (s slowStream) Send(b *wire.NotificationBatch) error {
	s.stall(b)
	return nil
}

func TestStreamEndsRatherThanSkipExpiredNotifications(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	n := serve(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }})
	c := n.dial("root")
	stream := slowStream{ctx: serverContext(t, newMemory(64<<20)), stall: func(b *wire.NotificationBatch) {
		require.Empty(t, b.Notifications)
		c.write(puts("lost"))
		skew.Store(int64(2 * time.Hour))
		c.write(puts("later"))
	}}
	require.Equal(t, errFellBehind, n.service.GetNotifications(&wire.NotificationsRequest{Shard: c.shard}, stream))
}

func TestSubscribersBeyondTheWaitingOnesAreServedToo(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	for _, n := range []*node{leader, other} {
		require.True(t, n.service.waiting.TryAcquire(maxWaiting))
		c := n.dial("root")
		s := c.subscribe(nil)
		for _, k := range []string{"a", "b"} {
			c.write(puts(k))
			require.Equal(t, []string{k}, keysOf(receive(t, s)))
		}
	}
}

func TestDamagedNotificationsAreNotSentInPart(t *testing.T) {
	whole := kv.AppendEvent(nil, &kv.Event{What: kv.RemovedRange, Key: ordered("from"), End: ordered("to")})
	for n := 1; n < len(whole); n++ {
		_, err := new(reader).batch(nil, &kv.Record{Value: slices.Concat(whole, whole[:n])})
		require.Equal(t, codes.Internal, status.Code(err), n)
	}
}

// Notifications show keys, so a denial of reads covers them. They are still recorded, and a
// subscriber that returns with its offset misses none.
func TestSubscriberCatchesUpAfterADenialOfReads(t *testing.T) {
	n, c := alone(t)
	s := c.subscribe(nil)
	c.write(puts("before"))
	offset := receive(t, s).Offset

	n.Set(setting.DenyClients, "timeout*read")
	c.write(puts("during"))
	require.Equal(t, codes.PermissionDenied, status.Code(errorOf(c.subscribe(&offset).Recv())))

	n.Set(setting.DenyClients, "")
	require.Equal(t, []string{"during"}, keysOf(receive(t, c.subscribe(&offset))))
}
