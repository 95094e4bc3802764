package oxia

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
)

// A few kilobytes would become 32 MB that no account knows of, and anybody may ask for health.
func TestCompressedRequestsAreRefused(t *testing.T) {
	n, c := alone(t)
	bomb, compressed := strings.Repeat("x", 100_000), grpc.UseCompressor(gzip.Name)
	_, err := grpc_health_v1.NewHealthClient(n.connect("")).Check(c.ctx, &grpc_health_v1.HealthCheckRequest{Service: bomb}, compressed)
	require.GreaterOrEqual(t, n.memory.bytes.Used(), int64(0), "more was given back than taken")
	require.Equal(t, codes.Unimplemented, status.Code(err))
	_, err = c.Write(c.ctx, &wire.WriteRequest{Shard: &c.shard, Puts: puts("k").Puts}, compressed)
	require.Equal(t, codes.Unimplemented, status.Code(err))
	_, err = c.Write(c.ctx, &wire.WriteRequest{Shard: &c.shard}, grpc.UseCompressor("identity"))
	require.NoError(t, err)
	require.Empty(t, c.list(bounds{}))
}

func TestOnlyPayloadsOfDataFramesAreCharged(t *testing.T) {
	const data, headers, ping = 0, 1, 6
	input := []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	for _, f := range []struct{ kind, size int }{{headers, 300}, {data, 7}, {data, 0}, {ping, 8}, {data, 70_000}} {
		input = append(input, byte(f.size>>16), byte(f.size>>8), byte(f.size), byte(f.kind), 0, 0, 0, 0, 1)
		input = append(input, make([]byte, f.size)...)
	}
	require.Equal(t, 70_007, (&arrivals{left: prefaceLen}).count(input))
}

func TestRefusedRequestsLeaveNothingCharged(t *testing.T) {
	n, c := alone(t)
	for want, raw := range map[string]string{
		"must be UTF-8":          "\x12\x03\x0a\x01\xfe",
		"failed to decode":       "\x12\x09\x0a",
		"send fewer per request": strings.Repeat("\x12\x00", maxItems+1),
	} {
		q := &wire.WriteRequest{}
		q.ProtoReflect().SetUnknown([]byte(raw)) // sent as it is
		err := c.try(q)
		require.ErrorContains(t, err, want)
		require.Equal(t, codes.InvalidArgument, status.Code(err))
		require.Zero(t, n.memory.bytes.Used(), want)
	}
	require.Empty(t, c.list(bounds{}))
}

// endless is a stream on which a request of so many bytes is always waiting.
type endless struct {
	grpc.ServerStream
	bytes int
}

func (endless) Context() context.Context { return context.Background() }
func (endless) SendMsg(any) error        { return nil }

func (e endless) RecvMsg(m any) error {
	p := m.(*parcel)
	p.cost = e.bytes
	p.account.add(e.bytes)
	return nil
}

func TestStreamIsNotReadWhileItsRequestsPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(10 << 20)
		s := &meteredStream{ServerStream: endless{bytes: 1 << 20}, account: m.open(nil), paired: true}
		require.True(t, s.account.beginCall())
		var received atomic.Int32
		go func() {
			for range 9 {
				assert.NoError(t, s.RecvMsg(new(wire.WriteRequest)))
				received.Add(1)
			}
		}()
		time.Sleep(time.Second)
		require.EqualValues(t, 6, received.Load(), "one more than half of the budget")
		require.NoError(t, s.SendMsg(new(wire.WriteResponse)))
		time.Sleep(time.Second)
		require.EqualValues(t, 7, received.Load())

		s.end()
		time.Sleep(time.Second)
		require.Zero(t, m.bytes.Used(), "also of those that came after the handler had ended")
	})
}
