package oxia

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// silentStream is a call without messages.
type silentStream struct {
	grpc.ServerStream
	from *conn
}

func (s silentStream) Context() context.Context {
	return peer.NewContext(context.Background(), &peer.Peer{AuthInfo: s.from})
}

func TestPanicEndsOneCall(t *testing.T) {
	from := &conn{account: newMemory(64 << 20).open(func(int64) {})}
	defer from.account.close()
	handler := meterStream(grpc.StreamDesc{Handler: func(any, grpc.ServerStream) error { panic("bug") }})
	require.Equal(t, codes.Internal, status.Code(handler(nil, silentStream{from: from})))
	require.Zero(t, from.account.calls)
}
