package client_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/fakekv"
)

// Each check is held against values that tell it from all others, with the operand "10". A Txn
// must ask for the test of the same meaning.
func TestMeaningOfEachCheck(t *testing.T) {
	const absent = "absent"
	values := []string{absent, "", "1", "10", "100", "9", "910"}
	simulate(t, func(t *testing.T, s *sim) {
		for _, v := range values[1:] {
			s.Put("temp", b("h"), b(v), b(v))
		}
		asked := make(chan kv.Test, 1)
		answer(t, s, fakekv.Match{RPC: frame.RPCArionTxn}, func(q *arion.TxnRequest) frame.Message {
			asked <- must(new(kv.Decoder).Decode(q.Txn)).(*kv.Txn).If[0].Test
			return &arion.TxnResponse{}
		})
		for kind, want := range map[client.CheckType]struct {
			test   kv.Test
			passes []string
		}{
			client.ValueNotExist:        {kv.IfAbsent, []string{absent}},
			client.ValueNotExistOrEmpty: {kv.IfAbsentOrEmpty, []string{absent, ""}},
			client.ValueExist:           {kv.IfExists, values[1:]},
			client.ValueNotEmpty:        {kv.IfNotEmpty, values[2:]},
			client.ValueContains:        {kv.IfContains, []string{"10", "100", "910"}},
			client.ValueHasPrefix:       {kv.IfHasPrefix, []string{"10", "100"}},
			client.ValueHasPostfix:      {kv.IfHasSuffix, []string{"10", "910"}},
			client.BytesLess:            {kv.IfLess, []string{"", "1"}},
			client.BytesLessOrEqual:     {kv.IfLessOrEqual, []string{"", "1", "10"}},
			client.BytesEqual:           {kv.IfEqual, []string{"10"}},
			client.BytesGreaterOrEqual:  {kv.IfGreaterOrEqual, []string{"10", "100", "9", "910"}},
			client.BytesGreater:         {kv.IfGreater, []string{"100", "9", "910"}},
			client.IntLess:              {kv.IfIntLess, []string{"1", "9"}},
			client.IntLessOrEqual:       {kv.IfIntLessOrEqual, []string{"1", "10", "9"}},
			client.IntEqual:             {kv.IfIntEqual, []string{"10"}},
			client.IntGreaterOrEqual:    {kv.IfIntGreaterOrEqual, []string{"10", "100", "910"}},
			client.IntGreater:           {kv.IfIntGreater, []string{"100", "910"}},
		} {
			for _, v := range values {
				r, err := s.tab.CheckAndSet(t.Context(), b("h"), client.Check{SortKey: b(v), Type: kind, Operand: b("10")}, client.Put{SortKey: b("out")})
				require.Equal(t, v == "" && kind >= client.IntLess, errors.Is(err, client.ErrInvalidArgument), "an empty value is no number: %v", err)
				require.Equal(t, slices.Contains(want.passes, v), r.Passed, "check %d of %q", kind, v)
			}
			must(s.tab.Txn(b("h")).If(client.Check{Type: kind, Operand: b("10")}).Then(client.DeleteMutation(nil)).Commit(t.Context()))
			require.Equal(t, want.test, <-asked, "check %d", kind)
		}
	})
}

func TestOneBadArgumentStopsTheWholeWrite(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, h, good := t.Context(), b("h"), client.PutMutation(nil, nil, 0)
		for i, err := range []error{
			errOf(s.tab.CheckAndMutate(ctx, h, client.Check{}, []client.Mutation{good, client.PutMutation(h, h, -time.Second)})),
			errOf(s.tab.CheckAndMutate(ctx, h, client.Check{}, []client.Mutation{good, {}})),
			errOf(s.tab.CheckAndMutate(ctx, h, client.Check{Type: client.IntGreater + 1}, []client.Mutation{good})),
			errOf(s.tab.CheckAndSet(ctx, h, client.Check{}, client.Put{TTL: -time.Second})),
			errOf(s.tab.CompareExchangeAsync(ctx, h, h, h, h, -time.Second).Result()),
			errOf(s.tab.IncrTTL(ctx, h, h, 1, -time.Second)),
			s.tab.MultiSetTTL(ctx, h, []client.Record{{}}, -time.Second),
			s.tab.Expire(ctx, h, h, -time.Second),
			errOf(s.tab.DelRange(ctx, h, client.Range{Filter: client.Filter{Type: client.MatchPostfix + 1}})),
			errOf(s.tab.DelRange(ctx, h, client.Range{Filter: client.Filter{Type: -1}})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument, "case %d", i)
		}
		require.Zero(t, s.Count(""))
	})
}
