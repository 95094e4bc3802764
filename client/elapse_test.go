package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestTTLsCountFromTheTimeThatHasElapsed(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, h := t.Context(), b("h")
		require.NoError(t, s.tab.SetTTL(ctx, h, b("old"), nil, time.Hour))
		s.Elapse(2 * time.Hour)
		require.False(t, must(s.tab.Exist(ctx, h, b("old"))))
		now := must(s.tab.Now(ctx))
		require.WithinDuration(t, time.Now().Add(2*time.Hour), now, time.Millisecond)

		absent := client.IsAbsent(b("old"))
		put := func(k string) client.Mutation { return client.PutMutation(b(k), nil, time.Hour) }
		require.NoError(t, s.tab.SetTTL(ctx, h, b("a"), nil, time.Hour))
		require.NoError(t, s.tab.MultiSetTTL(ctx, h, []client.Record{{SortKey: b("b")}, {SortKey: b("c")}}, time.Hour))
		must(s.tab.IncrTTL(ctx, h, b("d"), 1, time.Hour))
		must(s.tab.CheckAndSet(ctx, h, absent, client.Put{SortKey: b("e"), TTL: time.Hour}))
		must(s.tab.CheckAndMutate(ctx, h, absent, []client.Mutation{put("f")}))
		must(s.tab.Txn(h).Then(put("g"), client.PutUntilMutation(b("h"), nil, now.Add(time.Hour))).Commit(ctx))
		must(s.tab.Transaction().Then(h, put("i")).Commit(ctx))
		must(s.tab.SetRows(ctx, []client.Row{{HashKey: h, SortKey: b("j"), Expires: now.Add(time.Hour)}}))
		s.Put("temp", h, b("k"), nil)
		require.NoError(t, s.tab.Expire(ctx, h, b("k"), time.Hour))
		for _, k := range "abcdefghijk" {
			require.Equal(t, time.Hour, must(s.tab.TTL(ctx, h, b(string(k)))), "%c", k)
		}

		s.Advance(2 * time.Hour)
		require.NoError(t, s.tab.SetTTL(ctx, h, b("a"), nil, 3*time.Hour))
		require.Equal(t, time.Hour, must(s.tab.TTL(ctx, h, b("a"))), "Advance leaves the start of TTLs alone")
	})
}
