package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestChangesByFilterSendBatches(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(1100, `{"n":0}`)
		s.Put("temp", b("7"), b("cart"), b(`{"n":"seven"}`))
		q, u := client.Query{Where: "exists(n)", Scan: true}, client.Update{Set: "n += 1"}
		r, err := s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.ErrorContains(t, err, `1 of 1100 failed, first: record "7" "cart"`)
		require.Equal(t, client.BulkResult{Matched: 1100, Changed: 1099, Failed: 1, Resume: r.Resume}, r)
		require.Less(t, s.Count(frame.RPCArionTxn), 20)

		q.Where = "n = 1"
		raise := func(client.BulkResult) error {
			_, err := s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
			return err
		}
		r = must(s.tab.DeleteWhere(t.Context(), q, client.BulkOptions{Batch: 600, Progress: raise}))
		require.Equal(t, client.BulkResult{Matched: 1000, Changed: 600, Skipped: 400}, r)
		require.Equal(t, 500, s.Len("temp"))
	})
}

func TestABatchThatFailsCountsEachOfItsRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(100, `{"n":0}`)
		q, u := client.Query{Where: "exists(n)", Scan: true}, client.Update{Set: "n += 1"}
		s.refuse(frame.RPCArionTxn, 1, code.InvalidData)
		r := must(s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{}))
		require.Equal(t, client.BulkResult{Matched: 100, Changed: 100}, r, "a rejected batch is sent key by key")
		require.EqualValues(t, 100, must(s.tab.QueryCount(t.Context(), client.Query{Where: "n = 1", Scan: true})))

		s.refuse(frame.RPCArionTxn, 0, code.Timeout)
		r, err := s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
		require.True(t, client.IsUnknownOutcome(err), "%v", err)
		require.Positive(t, r.Unknown)
		require.Equal(t, r.Matched, r.Unknown)
	})
}
