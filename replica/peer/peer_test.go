package peer

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

type question chan error

func (q question) Receive(_ []byte, err error) { q <- err }
func (question) Abandon() bool                 { return false }

type forwardedRead struct{ question }

func (forwardedRead) Writes() bool   { return false }
func (forwardedRead) Client() string { return "" }

func TestOnlyQuestionsTryAServerWhoseBreakerIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		pool := rpc.NewPool(rpc.PoolOptions{Dial: func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			return nil, syscall.ECONNREFUSED
		}})
		defer pool.Close()
		peers, results := New(pool, nil), make(question, 1)
		dialsFor := func(r route.Receiver) int32 {
			for range 5 {
				peers.NewLink(r).Send("peer:1", nil, time.Second)
				require.ErrorIs(t, <-results, kv.ErrNotLeader)
				synctest.Wait()
			}
			return dials.Swap(0)
		}
		began := time.Now()
		require.EqualValues(t, 5, dialsFor(results))
		require.Zero(t, dialsFor(forwardedRead{results}))
		require.Zero(t, time.Since(began), "a dead server delays nobody")
	})
}

func TestOnlyLargeServersSpreadTheirReads(t *testing.T) {
	for processors, want := range map[int]int{1: 1, 2: 1, 7: 1, 8: 2, 32: 8} {
		require.Equal(t, want, readLanesFor(processors), "%d processors", processors)
	}
}

func TestQuestionsAndForwardedCallsUseTheirOwnPools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialled := make(chan string, 8)
		poolFor := func(name string) *rpc.Pool {
			p := rpc.NewPool(rpc.PoolOptions{Dial: func(context.Context, string, string) (net.Conn, error) {
				dialled <- name
				return nil, syscall.ECONNREFUSED
			}})
			t.Cleanup(p.Close)
			return p
		}
		peers, results := NewWithPools(poolFor("forwards"), poolFor("questions"), nil), make(question, 1)
		for name, r := range map[string]route.Receiver{"forwards": forwardedRead{results}, "questions": results} {
			peers.NewLink(r).Send("peer:1", nil, time.Second)
			require.ErrorIs(t, <-results, kv.ErrNotLeader)
			require.Equal(t, name, <-dialled)
		}
	})
}
