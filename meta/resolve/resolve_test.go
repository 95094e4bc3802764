package resolve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/resolver"
	"github.com/arionkv/arion/meta/catalog"
)

func answering(ip string) resolver.LookupFunc {
	return func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(ip)}, nil
	}
}

func register(t *testing.T, state *catalog.State, id int64, address string) *catalog.State {
	node := catalog.Node{ID: id, Boot: 1, RPCAddress: address}
	next, result := state.Apply(state.Index+1, &catalog.RegisterNode{Node: node})
	require.NoError(t, result.Err())
	return next
}

func TestNamesOfAllNodesAreLookedUpTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queries atomic.Int32
		r := new(Resolver)
		r.DNS = func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			queries.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		state := register(t, catalog.New(), 99, "10.0.0.1:7")
		for id := range int64(12) {
			state = register(t, state, id+1, fmt.Sprintf("node%d:7", id))
		}
		began := time.Now()
		r.NoteStarts(state)
		for i := range 64 * 3 {
			require.False(t, r.IPv4(fmt.Sprintf("node%d:7", i%12)).IsValid())
		}
		require.Equal(t, time.Second, time.Since(began))
		require.EqualValues(t, 12, queries.Load())
		time.Sleep(time.Minute)
	})
}

func TestNodesAreRefreshedWithoutRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, state := new(Resolver), register(t, catalog.New(), 1, "node:7")
		for _, step := range []struct {
			answer string
			after  time.Duration
			want   string
		}{
			{"10.0.0.1", 0, "10.0.0.1:7"},
			{"10.0.0.2", RefreshInterval, "10.0.0.2:7"},
			{"10.0.0.3", movingTime, "10.0.0.3:7"},
			{"10.0.0.4", RefreshInterval, "10.0.0.3:7"},
			{"10.0.0.4", CachedFor, "10.0.0.4:7"},
		} {
			r.DNS = answering(step.answer)
			time.Sleep(step.after)
			r.RefreshNodes(state)
			synctest.Wait()
			require.Equal(t, step.want, r.IPv4("node:7").String())
		}
	})
}

func TestAliasIsNeverOutOfDate(t *testing.T) {
	r := new(Resolver)
	for _, ip := range []string{"10.0.0.1", "10.0.0.2"} {
		r.DNS = answering(ip)
		require.Equal(t, ip+":7", r.Alias("store:7").String())
	}
	r.DNS = func(context.Context, string, string) ([]netip.Addr, error) { return nil, errors.New("SERVFAIL") }
	require.False(t, r.Alias("store:7").IsValid())
	require.Equal(t, "10.0.0.1:7", r.Alias("[::ffff:10.0.0.1]:07").String())
}
