package oxia

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/gatetest"
)

func TestServiceHasBothNames(t *testing.T) {
	n, c := alone(t)
	for _, name := range []string{"io.oxia.proto.v1", "io.streamnative.oxia.proto"} {
		q := &wire.WriteRequest{Shard: &c.shard, Puts: puts(name).Puts}
		for user, want := range map[string]codes.Code{"": codes.Unauthenticated, "root": codes.OK} {
			err := n.connect(user).Invoke(c.ctx, "/"+name+".OxiaClient/Write", q, new(wire.WriteResponse))
			require.Equal(t, want, status.Code(err), name)
		}
	}
	require.Len(t, c.list(bounds{}), 2)
}

// Clients drop a connection with all its streams at any other answer.
func TestHealthNeedsNeitherProofNorRules(t *testing.T) {
	n, c := alone(t)
	n.Rules.Store(nil)
	health := grpc_health_v1.NewHealthClient(n.connect(""))
	for _, name := range []string{"", "oxia-readiness"} {
		got, err := health.Check(c.ctx, &grpc_health_v1.HealthCheckRequest{Service: name})
		require.NoError(t, err)
		require.Equal(t, grpc_health_v1.HealthCheckResponse_SERVING, got.Status)
	}
	require.Equal(t, codes.NotFound, status.Code(errorOf(health.Check(c.ctx, &grpc_health_v1.HealthCheckRequest{Service: "other"}))))
}

func TestCloseAnswersAWriteThatIsUnderWay(t *testing.T) {
	_, other := pair(t, gatetest.Options{})
	closed := make(chan error, 1)
	other.afterNextHop(func() {
		go func() { closed <- other.Close(t.Context()) }()
		<-other.service.closing
	})
	other.dial("root").write(puts("k"))
	require.NoError(t, <-closed)
}

func TestCloseDoesNotWaitBeyondItsTime(t *testing.T) {
	n, c := alone(t)
	watch, err := grpc_health_v1.NewHealthClient(n.connect("")).Watch(c.ctx, &grpc_health_v1.HealthCheckRequest{})
	require.NoError(t, err)
	receive(t, watch)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, n.Close(ended), context.Canceled)
	require.Error(t, errorOf(watch.Recv()))
}

// The port closes resting connections when it runs out of descriptors.
func TestConnectionThatPingsIsNotResting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(conn)
		c.touch()
		time.Sleep(2 * clientPing)
		require.Zero(t, c.Resting())
		time.Sleep(time.Second)
		require.Equal(t, 2*clientPing+time.Second, c.Resting())
	})
}

func TestConnectionThatIsCutOffLeavesNothingBehind(t *testing.T) {
	n, _ := alone(t)
	s := n.dial("bob").subscribe(nil)
	n.memory.mu.Lock()
	accounts := slices.Collect(maps.Keys(n.memory.accounts))
	n.memory.mu.Unlock()
	accounts[0].add(1 << 30)
	require.Error(t, errorOf(s.Recv()))
	n.Await("its calls to end", func() bool { return n.memory.calls.Used() == 0 && n.Guard.Connections("bob") == 0 })
	require.Zero(t, n.memory.bytes.Used())
}
