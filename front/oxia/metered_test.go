package oxia

import (
	"strings"
	"testing"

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
