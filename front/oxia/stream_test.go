package oxia

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/rpc"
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
		"header namespace": {"shard-id": {"1"}}, "header shard-id": {"namespace": {"t"}}, "no number": {"namespace": {"t"}, "shard-id": {"x"}},
	} {
		require.ErrorContains(t, errorOf(shardOfHeader(metadata.NewIncomingContext(t.Context(), md))), problem)
	}
}
