package route

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
)

func whereabouts(cluster int64, metas []string, servers ...string) *arion.MetasResponse {
	return &arion.MetasResponse{Err: base.ErrorCodeOf(code.OK), ClusterID: cluster, Metas: metas, Servers: servers}
}

func TestReplacedMetaServersAreFoundThroughAReplicaServer(t *testing.T) {
	next, foreign := startMeta(t, always(code.OK, whereabouts(1, nil))), startMeta(t, always(code.OK, whereabouts(2, nil)))
	replica := startMeta(t, always(code.OK, whereabouts(1, []string{next.addr, foreign.addr})))
	given := startMeta(t, func(n int) (code.Code, frame.Message) {
		if n > 1 {
			return hangUp, nil
		}
		return code.OK, whereabouts(1, nil, replica.addr)
	})
	m := NewMetas(newPool(t), []string{given.addr})
	require.Nil(t, m.Learn(bounded(t)))
	require.Equal(t, []string{next.addr}, m.Learn(bounded(t)), "an address that leads to another cluster is not taken")
	require.Equal(t, []string{next.addr, given.addr}, m.order())
}

func TestServersThatDoNotTellChangeNothing(t *testing.T) {
	pegasus := startMeta(t, always(code.HandlerNotFound, nil))
	m := NewMetas(newPool(t), []string{pegasus.addr})
	require.Nil(t, m.Learn(bounded(t)))
	require.Equal(t, []string{pegasus.addr}, m.order())
}

func poolWithDialer(t *testing.T, dial func(ctx context.Context, network, addr string) (net.Conn, error)) *mux.Pool {
	timers := wheel.New()
	t.Cleanup(timers.Close)
	pool := mux.NewPool(mux.Options{Lanes: 1, DialTimeout: time.Second, BreakerFailures: 3, Dial: dial}, timers)
	t.Cleanup(pool.Close)
	return pool
}

// An answer that is applied late could overwrite a newer one, and make the client return to a cluster that has gone.
func TestAnswerIsAppliedWithoutWaitingForOtherServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMetas(poolWithDialer(t, func(ctx context.Context, _, addr string) (net.Conn, error) {
			if addr == "silent:1" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			near, far := net.Pipe()
			go new(meta).serve(far, always(code.OK, whereabouts(2, nil, "node:2")))
			return near, nil
		}), []string{"given:1"})
		m.Resume(1, nil)
		go m.ask(t.Context(), []string{"given:1", "silent:1"})
		synctest.Wait()
		require.EqualValues(t, 2, m.Cluster())
	})
}

func TestClientStaysIfAMetaServerReturnsDuringTheRound(t *testing.T) {
	for returns, want := range map[bool]int64{true: 1, false: 2} {
		synctest.Test(t, func(t *testing.T) {
			var m *Metas
			other := whereabouts(2, []string{"other:1"}, "node:2")
			dial := func(_ context.Context, _, addr string) (net.Conn, error) {
				if addr == "given:1" {
					near, far := net.Pipe()
					go new(meta).serve(far, always(code.OK, other))
					return near, nil
				}
				if returns { // on another connection
					m.Admit("discovered:1", whereabouts(1, nil), false)
				}
				return nil, syscall.ECONNREFUSED
			}
			m = NewMetas(poolWithDialer(t, dial), []string{"given:1"})
			m.Resume(1, []string{"discovered:1"})
			require.False(t, m.Admit("given:1", other, false))
			m.Learn(t.Context())
			require.Equal(t, want, m.Cluster())
		})
	}
}
