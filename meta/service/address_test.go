package service

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAddressesWithoutIPv4AreToldApart(t *testing.T) {
	l := newLeader(t, 0)
	require.True(t, l.sameAddress("[::1]:1", "[::1]:1"))
	require.False(t, l.sameAddress("[::1]:1", "[::2]:1"))
	require.False(t, l.sameAddress("[::1]:1", ""))
}

// One answer about routes looks up a name for each replica of each shard.
func TestResolver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, answer := 0, "unknown"
		r := resolver{dns: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			if asked++; answer == "silence" {
				<-ctx.Done()
			}
			ip, err := netip.ParseAddr(answer)
			return []netip.Addr{ip}, err
		}}
		require.True(t, r.address("node:7").IsZero())
		for _, step := range []struct{ answer, want string }{
			{"10.0.0.1", "10.0.0.1:7"}, // at once: a server's name is often known a moment after its start
			{"silence", "10.0.0.1:7"},
			{"10.0.0.2", "10.0.0.2:7"},
		} {
			asked, answer = 0, step.answer
			for range 100 {
				require.Equal(t, step.want, r.address("node:7").String())
			}
			require.Equal(t, 1, asked, answer)
			time.Sleep(resolvedFor)
		}
	})
}
