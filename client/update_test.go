package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// test/onebox has the meaning of expressions, on the fake and on real servers.

func TestMistakesInExpressionsNeverLeave(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, h, bad := t.Context(), b("h"), `a = ?`
		for _, err := range []error{
			errOf(s.tab.Update(ctx, h, h, client.Update{Set: bad})),
			errOf(s.tab.Update(ctx, h, h, client.Update{Set: `a = 1`, If: bad})),
			errOf(s.tab.Txn(h).If(client.Matches(h, bad)).Commit(ctx)),
			errOf(s.tab.Txn(h).Else(client.UpdateMutation(h, bad)).Commit(ctx)),
			errOf(s.tab.Transaction().If(h, client.Matches(h, bad)).Commit(ctx)),
			errOf(s.tab.Transaction().Then(h, client.UpdateMutation(h, bad)).Commit(ctx)),
			errOf(s.tab.Changes(ctx, client.ChangesOptions{Filter: bad})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.ErrorContains(t, err, "at position 5")
		}
		require.Zero(t, s.Count(frame.RPCArionTxn)+s.Count(frame.RPCArionTransact)+s.Count(frame.RPCArionChanges))
	})
}

func TestUpdateNamesItsFault(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Put("temp", b("h"), nil, b(`{"a":"1"}`))
		_, err := s.tab.Update(t.Context(), b("h"), nil, client.Update{Set: `a += 1`})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.ErrorContains(t, err, "not a number")
	})
}
