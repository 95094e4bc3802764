package client_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
)

func TestOpenTakesListsOfAddresses(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		metas := s.Metas()
		for _, given := range [][]string{{strings.Join(metas, ",")}, {strings.Join(metas, ", ") + "\n"}, {metas[0], metas[1] + "," + metas[2]}} {
			c := must(client.Open(t.Context(), given, client.WithDialer(s.net.Dial)))
			require.Equal(t, metas, toolapi.Of(c).KnownMetaServers())
			require.NoError(t, c.Close())
		}
		for _, bad := range []string{"", ",", metas[0] + ",", metas[0] + ",no-port"} {
			require.ErrorIs(t, errOf(client.Open(t.Context(), []string{bad}, client.WithDialer(s.net.Dial))), client.ErrInvalidArgument, bad)
		}
	})
}

func TestOpenSaysThatNoMetaServerAnswers(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Meta(0).Stop()
		_, err := client.Open(t.Context(), s.Metas()[:1], client.WithDialer(s.net.Dial))
		require.ErrorIs(t, err, client.ErrUnavailable)
		require.Regexp(t, "^open client: no meta server can be reached: meta server "+s.Metas()[0]+": .*refused", err.Error())
	})
}

func TestInvalidArgumentNamesItsCause(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, numeric := t.Context(), client.Check{Type: client.IntLess, Operand: b("1")}
		s.Put("temp", b("h"), nil, b("text"))
		for _, err := range []error{
			errOf(s.tab.Incr(ctx, b("h"), nil, 1)),
			errOf(s.tab.CheckAndSet(ctx, b("h"), numeric, client.Put{})),
			errOf(s.tab.CheckAndMutate(ctx, b("h"), numeric, []client.Mutation{client.PutMutation(nil, nil, 0)})),
			errOf(s.tab.Txn(b("h")).If(numeric).Then(client.GetMutation(nil)).Commit(ctx)),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.Regexp(t, "invalid argument: (the value|a numeric check).* integer", err.Error())
		}
	})
}
