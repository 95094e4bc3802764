package client_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// becomeCluster lets all servers restart as members of a cluster with this id.
func (s *sim) becomeCluster(id int64) {
	nodes := []string{s.Node(0).Addr()}
	s.reply(frame.RPCArionMetas, &arion.MetasResponse{ClusterID: id, Metas: s.Metas(), Servers: nodes})
	for i := range 3 {
		s.Meta(i).DropConnections()
		s.Node(i).DropConnections()
	}
	time.Sleep(time.Minute)
}

func TestOpenChecksThePinnedClusterID(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		open := func(opts ...client.Option) error {
			return errOf(client.Open(t.Context(), s.Metas(), append(opts, client.WithDialer(s.net.Dial))...))
		}
		require.ErrorContains(t, open(client.WithClusterID(0)), "must be positive")
		require.ErrorContains(t, open(client.WithClusterID(111)), "pinned to cluster 111, but the server reports no")
		s.becomeCluster(222)
		err := open(client.WithClusterID(111), client.WithKnownCluster(222, s.Metas()))
		require.ErrorIs(t, err, client.ErrOtherCluster)
		require.ErrorContains(t, err, "its id is 222, but the client is pinned to 111")
	})
}

func TestNoCallReachesAnotherCluster(t *testing.T) {
	skip.IfShort(t)
	for want, options := range map[string][]client.Option{
		"its id is 222, but the client is pinned to 111":  {client.WithClusterID(111)},
		"if that cluster was replaced, reopen the client": nil,
	} {
		simulate(t, func(t *testing.T, s *sim) {
			ctx := t.Context()
			s.OrderedSteps("ordered")
			s.becomeCluster(111)
			tab := s.open(t, options...)
			require.NoError(t, tab.Set(ctx, b("h"), nil, nil))
			s.becomeCluster(222)

			requests := s.Script(fakekv.Match{}, 0, fakekv.Action{})
			for handle, receiver := range handles {
				for _, call := range callsOf(handle, receiver(tab)) {
					ctx := within(t, time.Second)
					require.False(t, client.IsUnknownOutcome(errorOf(t.Context(), call.start(ctx, tab))), call)
				}
			}
			ignore := func(context.Context, client.Change) error { return nil }
			known := client.WithKnownCluster(toolapi.Of(tab.Client()).FinalCluster(), nil)
			again := append(slices.Clone(options), known, client.WithDialer(s.net.Dial))
			for _, err := range []error{
				tab.Set(ctx, b("h"), nil, nil),
				tab.Client().Table("unused").Set(ctx, b("h"), nil, nil),
				errOf(toolapi.Of(tab.Client()).QueryRouting(ctx, "temp")),
				errOf(tab.Client().Dial(ctx, s.Node(0).Addr())),
				tab.Consume(within(t, time.Minute), client.ConsumeOptions{Group: "g"}, ignore),
				errOf(client.Open(ctx, s.Metas(), again...)),
			} {
				require.ErrorIs(t, err, client.ErrOtherCluster)
				require.ErrorContains(t, err, want)
			}
			require.Zero(t, requests.Hits())
			require.EqualValues(t, 111, tab.Client().ClusterID())

			require.NoError(t, s.open(t).Set(ctx, b("h"), nil, nil))
			s.becomeCluster(111)
			require.NoError(t, tab.Set(ctx, b("h"), nil, nil))
		})
	}
}

type warnings chan string

func (w warnings) Log(level client.Level, message string, fields ...any) {
	if level == client.LevelWarn {
		w <- fmt.Sprint(message, " ", fields)
	}
}

// Open connections stay with their server when a name or a proxy starts to lead elsewhere.
func TestAPinnedClientChecksWhereNewConnectionsLead(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, addr := t.Context(), s.Node(0).Addr()
		s.becomeCluster(111)
		pinned := s.open(t, client.WithClusterID(111)).Client()
		require.NoError(t, must(pinned.Dial(ctx, addr)).Close())

		s.reply(frame.RPCArionMetas, &arion.MetasResponse{ClusterID: 222})
		require.ErrorContains(t, errOf(pinned.Dial(ctx, addr)), "its id is 222, but the client is pinned to 111")
		_, err := pinned.HTTPGet(ctx, addr, "/") //nolint:bodyclose // the request must fail
		require.ErrorIs(t, err, client.ErrOtherCluster)
	})
}
