package oxia

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/gatetest"
)

func TestLargeItemsGoAlone(t *testing.T) {
	var sent [][]int
	m := messages[int]{size: func(kb int) int { return kb << 10 }, send: func(items []int) error {
		sent = append(sent, items)
		return nil
	}}
	require.NoError(t, m.add(3000, 1, 900, 3500, 2))
	require.NoError(t, m.flush())
	require.NoError(t, m.flush())
	require.Equal(t, [][]int{{3000}, {1, 900}, {3500}, {2}}, sent)
}

func TestLargeNotificationsGoInPieces(t *testing.T) {
	for entries, want := range map[int][]int64{0: {9}, 10: {9}, 2500: {8, 8, 9}} {
		b := &wire.NotificationBatch{Offset: 9}
		for range entries {
			b.Notifications = append(b.Notifications, &wire.NotificationEntry{Key: new(strings.Repeat("k", 1000)), Value: &wire.Notification{}})
		}
		var offsets []int64
		require.NoError(t, sendBatch(b, func(piece *wire.NotificationBatch) error {
			require.LessOrEqual(t, proto.Size(piece), messageBytes)
			offsets, entries = append(offsets, piece.Offset), entries-len(piece.Notifications)
			return nil
		}))
		require.Equal(t, want, offsets)
		require.Zero(t, entries)
	}
}

// fragileStream stands for a client that goes away: the send with the number failAt fails.
type fragileStream[T any] struct {
	grpc.ServerStream
	ctx          context.Context
	sent, failAt int
}

func (s *fragileStream[T]) Context() context.Context { return s.ctx }

func (s *fragileStream[T]) Send(*T) error {
	if s.sent++; s.sent == s.failAt {
		return io.ErrClosedPipe
	}
	return nil
}

// serverContext returns the context for calling a handler directly, with all rights.
func serverContext(t *testing.T, m *memory) context.Context {
	ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), asker{}, auth.Server), gatetest.Patience)
	t.Cleanup(cancel)
	return peer.NewContext(ctx, &peer.Peer{AuthInfo: &conn{account: m.open(nil)}})
}

// failEachSend fails each of the first sends of a call in turn, and requires that it ends there.
func failEachSend[Q, T any](t *testing.T, sends int, call func(Q, grpc.ServerStreamingServer[T]) error, q Q) {
	t.Helper()
	m := newMemory(64 << 20)
	ctx := serverContext(t, m)
	for failAt := 1; failAt <= sends; failAt++ {
		s := &fragileStream[T]{ctx: ctx, failAt: failAt}
		require.ErrorIs(t, call(q, s), io.ErrClosedPipe, "send %d", failAt)
		require.Equal(t, failAt, s.sent)
		require.Zero(t, m.answers.Used(), "memory is still reserved after send %d", failAt)
	}
}

// A stream that went on after a lost message would have a gap, and might still end without an error.
func TestEveryStreamEndsAtItsFirstFailedSend(t *testing.T) {
	n, c := alone(t)
	for _, k := range []string{"a", "b", "c"} {
		q := indexedAs(k, k)
		q.Puts[0].Value = make([]byte, pageBytes) // a message for each
		c.write(q)
	}
	c.write(nextOf("q"))
	s := n.service
	for _, shard := range []int64{c.shard, c.at(wholePartition).shard} {
		for _, index := range []*string{nil, new("x")} {
			// An inclusive end is confirmed by a message of its own.
			failEachSend(t, 1+3, s.RangeScan, &wire.RangeScanRequest{Shard: &shard, EndExclusive: "c", EndInclusive: true, SecondaryIndexName: index})
			failEachSend(t, 1+1, s.List, &wire.ListRequest{Shard: &shard, EndExclusive: "c", EndInclusive: true, SecondaryIndexName: index})
		}
		failEachSend(t, 1, s.Read, &wire.ReadRequest{Shard: &shard, Gets: gets("a", "b", "c")})
		failEachSend(t, 1, s.GetNotifications, &wire.NotificationsRequest{Shard: shard})
		failEachSend(t, 4, s.GetNotifications, &wire.NotificationsRequest{Shard: shard, StartOffsetExclusive: new(int64(0))})
		failEachSend(t, 1, s.GetSequenceUpdates, &wire.GetSequenceUpdatesRequest{Shard: shard, Key: "q"})
	}
}

// The last piece carries the offset by which the client would resume behind the whole batch.
func TestLastPieceOfABatchIsWithheldIfAnEarlierOneFails(t *testing.T) {
	large := &wire.NotificationEntry{Key: new(strings.Repeat("k", messageBytes))}
	s := &fragileStream[wire.NotificationBatch]{failAt: 1}
	err := sendBatch(&wire.NotificationBatch{Offset: 7, Notifications: []*wire.NotificationEntry{large, large}}, s.Send)
	require.ErrorIs(t, err, io.ErrClosedPipe)
	require.Equal(t, 1, s.sent)
}
