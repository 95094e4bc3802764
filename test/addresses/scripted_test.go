package addresses

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/memnet"
)

// scripted runs a fixed history with two clusters, each of which has one meta server.
func scripted(t *testing.T, kind string, script func(t *testing.T, h *history, own, other *cluster)) {
	memnet.Run(t, func(t *testing.T, _ *memnet.Network) {
		defer time.Sleep(time.Minute) // for the last lookups
		h := newHistory(kind, true, shape{metas: 1, named: true}, shape{metas: 1, named: true})
		defer h.open(t)()
		script(t, h, h.clusters[0], h.clusters[1])
		require.Empty(t, h.violations, strings.Join(h.events, "\n"))
	})
}

func TestCachedAddressOfADeletedNameIsNotFollowed(t *testing.T) {
	for _, dns := range dnsModes {
		scripted(t, plainClient, func(t *testing.T, h *history, own, other *cluster) {
			time.Sleep(time.Minute)
			h.locked(func() {
				h.setDNS(dns)
				h.stop(own.node)
				h.start(other.metas[0], own.metas[0].ip)
			})
			for range 30 {
				require.Error(t, h.try(t.Context(), h.callNamed("Set"), ""), dns.name)
			}
			err := h.try(t.Context(), h.callNamed("Dial"), own.metas[0].name())
			require.ErrorIs(t, err, client.ErrOtherCluster, dns.name)
			require.ErrorContains(t, err, "the name service has not confirmed")
		})
	}
}

func TestFallbackToAWrongNameEndsAtTheRightServer(t *testing.T) {
	for _, kind := range []string{plainClient, pinnedClient} {
		for _, name := range []string{"Bins", "Dial", "HTTPGet"} {
			scripted(t, kind, func(t *testing.T, h *history, own, other *cluster) {
				require.NoError(t, h.try(t.Context(), h.callNamed("QueryRouting"), ""))
				h.locked(func() {
					h.point(own.node.host, other.node.ip)
					h.delay(own.node.ip, time.Second)
				})
				require.NoError(t, h.try(t.Context(), h.callNamed(name), own.node.numeric()), "%s of a %s client", name, kind)
			})
		}
	}
}

func TestLateAnswerConfirmsAServerThatSpeaksOnlyHTTP(t *testing.T) {
	for _, dns := range dnsModes {
		scripted(t, plainClient, func(t *testing.T, h *history, own, _ *cluster) {
			h.locked(func() { own.node.noRPC = true })
			get := func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				return h.callNamed("HTTPGet").run(ctx, own.node.name())
			}
			require.NoError(t, get())
			h.locked(func() { h.setDNS(dns) })
			require.Equal(t, dns.answers, get() == nil, dns.name)
		})
	}
}

func TestForwardingAvoidsAServerWithoutAClusterID(t *testing.T) {
	for _, dns := range dnsModes {
		scripted(t, forwarding, func(t *testing.T, h *history, own, other *cluster) {
			forwardAfter := func(change func()) error {
				h.locked(change)
				time.Sleep(time.Minute)
				return h.try(t.Context(), h.callNamed("NodeCall"), own.node.name())
			}
			require.NoError(t, forwardAfter(func() {}))
			err := forwardAfter(func() {
				h.setDNS(dns)
				other.node.noID = true
				h.start(other.node, own.node.ip)
				h.point(own.node.host, own.node.ip)
			})
			require.ErrorIs(t, err, rpc.ErrUnreachable, dns.name)

			err = forwardAfter(func() {
				own.node.noID = true
				h.start(own.node, own.node.ip)
			})
			require.ErrorIs(t, err, rpc.ErrUnreachable, dns.name)
			require.NoError(t, forwardAfter(func() { own.node.noID = false }), dns.name)
		})
	}
}
