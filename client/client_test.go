package client_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestClosedClientSendsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, routed := range []bool{false, true} {
			ctx, tab := t.Context(), s.open(t)
			if routed {
				must(tab.Partitions(ctx))
			}
			c, sent := tab.Client(), s.Count("")
			require.NoError(t, c.Close())
			all, writes := everyCall(ctx, tab)
			maps.Copy(all, writes)
			all["bins"] = errOf(tab.Bins(ctx))
			all["del-range"] = errOf(tab.DelRange(ctx, b("h"), client.Range{}))
			all["meta"] = toolapi.Of(c).MetaCall(ctx, frame.RPCListNodes, base.NewBlob(), nil, true, nil)
			all["node"] = toolapi.Of(c).NodeCall(ctx, s.Node(0).Addr(), frame.RPCCLICall, base.NewBlob(), nil)
			for name, err := range all {
				require.ErrorIs(t, err, client.ErrClosed, name)
				require.False(t, client.IsUnknownOutcome(err) || client.IsRetryable(err), name)
			}
			require.Equal(t, sent, s.Count(""))
		}
	})
}

func TestCallbackMayCloseItsClient(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Silence: true})
		s.Script(fakekv.Match{RPC: "TTL"}, 0, fakekv.Action{Delay: time.Millisecond})
		other := s.tab.GetAsync(t.Context(), b("h"), nil).AddErrback(func(err error) ([]byte, error) { return b(err.Error()), nil })
		s.tab.ExistAsync(t.Context(), b("h"), nil).AddCallback(func(bool) (bool, error) { return false, s.tab.Client().Close() })
		require.Contains(t, string(must(other.Wait(t.Context()))), client.ErrClosed.Error())
	}, client.WithCallbackWorkers(1))
}

func TestFailedOpenNamesEveryServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Meta(0).Stop()
		s.Meta(1).Pause()
		start := time.Now()
		_, err := client.Open(t.Context(), s.Metas()[:2], client.WithDialer(s.net.Dial))
		require.ErrorIs(t, err, client.ErrUnavailable)
		require.ErrorContains(t, err, s.Metas()[0])
		require.ErrorContains(t, err, s.Metas()[1])
		require.LessOrEqual(t, time.Since(start), 5*time.Second)

		start = time.Now()
		s.open(t)
		require.Zero(t, time.Since(start), "nobody waits for these while one answers")
	})
}

func TestTablesShareConnectionsAndHandlesShareRouting(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.leadAll(0)
		s.CreateTable("other", 1)
		for _, want := range []int{1, 4} {
			var j journal
			c, asked := s.open(t, client.WithConnectionsPerServer(want), client.WithHooks(&j)).Client(), s.Count(frame.RPCQueryConfig)
			for i := range 40 {
				must(c.Table([]string{"temp", "other"}[i%2]).Exist(t.Context(), b(fmt.Sprint(i)), nil))
			}
			require.Equal(t, want, strings.Count(fmt.Sprint(j.take()), "connect "+s.Node(0).Addr()))
			require.Equal(t, asked+2, s.Count(frame.RPCQueryConfig))
		}
	})
}

// headerTap shows the headers of the requests written to a connection, which must come one by one.
type headerTap struct {
	net.Conn
	seen chan frame.Header
}

func (c headerTap) Write(p []byte) (int, error) {
	if h, _, err := frame.ParseRequest(bytes.Clone(p)); err == nil && h.AppID > 0 {
		c.seen <- h
	}
	return c.Conn.Write(p)
}

func TestEachAttemptIsAddressedAnew(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		seen := make(chan frame.Header, 4)
		tab := s.open(t, client.WithDialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			nc, err := s.net.Dial(ctx, network, addr)
			return headerTap{nc, seen}, err
		}))
		for _, k := range []client.Key{{HashKey: b("placed"), SortKey: b("s")}, {SortKey: b("placed")}} {
			count, hash := uint64(must(tab.Partitions(t.Context()))), key.Hash(b("placed"), nil)
			s.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Delay: 200 * time.Millisecond})
			s.Split("temp")
			start := time.Now()
			require.NoError(t, tab.Set(t.Context(), k.HashKey, k.SortKey, nil))
			first, second := <-seen, <-seen
			require.Equal(t, []uint64{hash, hash % count, hash % (2 * count)}, []uint64{second.PartitionHash, uint64(first.PartitionIndex), uint64(second.PartitionIndex)})
			require.EqualValues(t, 5000, first.TimeoutMS)
			require.InDelta(t, 5000-time.Since(start).Milliseconds(), second.TimeoutMS, 1, "the time that is left")
		}
	})
}
