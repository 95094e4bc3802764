package resolve

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

// One answer about routes looks up a name for each replica of each shard.
func TestResolver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, answer := 0, "unknown"
		r := Resolver{DNS: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			asked++
			if answer == "silence" {
				<-ctx.Done()
			}
			ip, err := netip.ParseAddr(answer)
			return []netip.Addr{ip}, err
		}}
		require.False(t, r.IPv4("node:7").IsValid())
		for _, step := range []struct{ answer, want string }{
			{"10.0.0.1", "10.0.0.1:7"}, // at once: a server's name is often known a moment after its start
			{"silence", "10.0.0.1:7"},
			{"10.0.0.2", "10.0.0.2:7"},
		} {
			asked, answer = 0, step.answer
			for range 100 {
				require.Equal(t, step.want, r.IPv4("node:7").String())
			}
			require.Equal(t, 1, asked, answer)
			time.Sleep(CachedFor)
		}
	})
}

// Names come from requests, too.
func TestResolverRemembersABoundedNumberOfNames(t *testing.T) {
	r := Resolver{DNS: func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.IPv4Unspecified()}, nil
	}}
	for i := range 3 * catalog.MaxNodes {
		r.lookup(fmt.Sprint("host", i))
		if i+1 == catalog.MaxNodes {
			require.Len(t, r.names, catalog.MaxNodes, "the largest cluster fits")
		}
	}
	require.Less(t, len(r.names), 3*catalog.MaxNodes)
}
