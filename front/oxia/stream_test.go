package oxia

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func (c client) writeStream() grpc.BidiStreamingClient[wire.WriteRequest, wire.WriteResponse] {
	s, err := c.WriteStream(metadata.AppendToOutgoingContext(c.ctx, "namespace", "t", "shard-id", fmt.Sprint(c.shard)))
	require.NoError(c.t, err)
	return s
}

func TestStreamKeepsItsOrderThroughLostAnswers(t *testing.T) {
	_, other := pair(t, gatetest.Options{})
	var hops atomic.Int32
	other.intercept.Store(new(func(send func() error) error {
		if err := send(); hops.Add(1)%2 == 0 {
			return err
		}
		return rpc.ErrConnectionLost
	}))
	s := other.dial("root").writeStream()
	for range 100 {
		require.NoError(t, errors.Join(s.Send(nextOf("q")), s.Send(&wire.WriteRequest{})))
	}
	require.NoError(t, s.CloseSend())
	for i := range 100 {
		require.Equal(t, fmt.Sprintf("q-%020d", i+1), receive(t, s).Puts[0].GetKey())
		require.Empty(t, receive(t, s).Puts)
	}
	require.Equal(t, io.EOF, errorOf(s.Recv()))
}

func TestStreamEndsExactlyAtItsFirstRefusal(t *testing.T) {
	n, root := alone(t)
	for want, refused := range map[codes.Code]*wire.WriteRequest{
		codes.PermissionDenied: puts("secret"),
		codes.InvalidArgument:  only(&wire.PutRequest{Key: "a", SequenceKeyDelta: []uint64{1}}),
	} {
		s := n.dial("ada").writeStream()
		for _, q := range []*wire.WriteRequest{puts("a1"), puts("a2"), refused, puts("a3")} {
			_ = s.Send(q) // the last may find the stream ended
		}
		receive(t, s)
		receive(t, s)
		require.Equal(t, want, status.Code(errorOf(s.Recv())))
		require.Equal(t, []string{"a1", "a2"}, root.list(bounds{}))
	}
}

func TestStreamIsSentAfterItsLeader(t *testing.T) {
	former, c := alone(t)
	next, s := serve(t, gatetest.Options{}), c.writeStream()
	require.NoError(t, s.Send(puts("here")))
	receive(t, s)
	former.Drain()
	former.SetLeader(next.address)
	require.NoError(t, s.Send(puts("forwarded")))
	receive(t, s)
	require.NoError(t, s.Send(puts("refused")))
	info := infoOf(errorOf(s.Recv()))
	require.Equal(t, notLeader, info.GetReason())
	require.Equal(t, next.address, info.Metadata["leader"])
	require.Equal(t, []string{"forwarded"}, c.list(bounds{}), "the client will repeat the other")
}

func TestStreamNeedsItsHeaders(t *testing.T) {
	for problem, md := range map[string]metadata.MD{
		"`namespace` header": {"shard-id": {"1"}}, "`shard-id` header": {"namespace": {"t"}},
		"not a number": {"namespace": {"t"}, "shard-id": {"x"}},
	} {
		require.ErrorContains(t, errorOf(shardOfHeader(metadata.NewIncomingContext(t.Context(), md))), problem)
	}
}

// recording is a stream that keeps what is sent on it.
type recording struct {
	grpc.BidiStreamingServer[wire.WriteRequest, wire.WriteResponse]
	ctx      context.Context
	request  *wire.WriteRequest // what Recv returns, again and again
	received atomic.Int32
	sent     []*wire.WriteResponse
}

func (r *recording) Context() context.Context { return r.ctx }

func (r *recording) Recv() (*wire.WriteRequest, error) {
	r.received.Add(1)
	return r.request, nil
}

func (r *recording) Send(m *wire.WriteResponse) error {
	r.sent = append(r.sent, m)
	return nil
}

// answerTogether handles requests as if they had arrived at once on a stream of the user.
func (n *node) answerTogether(user string, requests ...*wire.WriteRequest) ([]*wire.WriteResponse, error) {
	var writes []write
	for _, q := range requests {
		writes = append(writes, write{request: q, bytes: proto.Size(q)})
	}
	stream := &recording{ctx: context.WithValue(n.t.Context(), asker{}, gatetest.User(user))}
	err := n.service.newWriteStream(stream, shardOf(gatetest.Table, 0)).answer(writes)
	return stream.sent, err
}

func TestGatheredRequestsKeepTheirOwnAnswersAndNotifications(t *testing.T) {
	n, c := alone(t)
	s := c.subscribe(nil)
	got, err := n.answerTogether("root", puts(), puts("b", "a"), deletes("a"), deletes("a"), puts())
	require.NoError(t, err)
	require.Len(t, got, 5)
	require.EqualValues(t, 1, got[1].Puts[1].Version.VersionId)
	require.Equal(t, wire.Status_OK, got[2].Deletes[0].Status)
	require.Equal(t, wire.Status_KEY_NOT_FOUND, got[3].Deletes[0].Status)
	c.write(puts("next"))
	for _, want := range [][]string{nil, {"a", "b"}, {"a"}, nil, nil, {"next"}} {
		require.Equal(t, want, keysOf(receive(t, s)))
	}
}

func TestGatheredRequestsAreJudgedOneByOne(t *testing.T) {
	n, c := alone(t)
	n.Set(setting.MaxValueSize, "1048576")
	large := func(k string) *wire.WriteRequest { return only(&wire.PutRequest{Key: k, Value: make([]byte, 600<<10)}) }
	got, err := n.answerTogether("ada", large("a1"), large("a2"))
	require.NoError(t, err, "only their sum is too large")
	require.Len(t, got, 2)
	got, err = n.answerTogether("ada", deletesRange("a1", "a9"), puts("secret"), puts("a3"))
	require.Equal(t, codes.PermissionDenied, status.Code(err))
	require.Len(t, got, 1)
	require.Empty(t, c.list(bounds{}))
}

func TestStreamReadsOnlySoFarAhead(t *testing.T) {
	for size, want := range map[int]int{0: maxPending, maxPendingBytes / 4: 3, 2 * maxPendingBytes: 1} {
		synctest.Test(t, func(t *testing.T) {
			stream := &recording{ctx: t.Context(), request: only(&wire.PutRequest{Value: make([]byte, size)})}
			w := new(service).newWriteStream(stream, 0)
			go w.receive() // until the test ends
			synctest.Wait()
			require.EqualValues(t, want+1, stream.received.Load(), "one waits for room")
			taken := len(w.gather(<-w.pending))
			synctest.Wait()
			require.EqualValues(t, taken+want+1, stream.received.Load())
		})
	}
}

// The Java client sends the requests behind a failed one again, so they must not have been applied.
func TestNothingIsAppliedBehindASequenceThatFails(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	c := leader.dial("root")
	last := &wire.PutRequest{Key: "q", PartitionKey: new("q"), SequenceKeyDelta: []uint64{math.MaxUint64}}
	first := c.write(only(last)).Puts[0].GetKey()
	for _, n := range []*node{leader, other} {
		got, err := n.answerTogether("root", puts("before"), nextOf("q"), puts(), nextOf("behind"))
		require.Equal(t, codes.InvalidArgument, status.Code(err))
		require.ErrorContains(t, err, `sequence "q"`)
		require.Len(t, got, 1)
		require.Equal(t, []string{"before", first}, c.list(bounds{}))
	}
}

func TestStreamToAWholeNamespaceRoutesEachRequest(t *testing.T) {
	t.Parallel()
	c := serve(t, gatetest.Options{Shards: 2}).dial("root")
	s := c.at(wholePartition).writeStream()
	for _, q := range []*wire.WriteRequest{puts("foo", "bar"), puts("baz", "my-key"), deletes("bar")} {
		require.NoError(t, s.Send(q))
		got := receive(t, s)
		require.Len(t, got.Puts, len(q.Puts))
		require.Len(t, got.Deletes, len(q.Deletes))
	}
	require.Equal(t, []string{"baz", "foo"}, c.at(0).list(bounds{}))
	require.Equal(t, []string{"my-key"}, c.at(1).list(bounds{}))
}
