package onebox_test

import (
	"context"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

func fieldUpdates(h hashKey) {
	update := func(u client.Update) (client.Versioned, error) { return h.table.Update(h.Context(), h.key, b("s"), u) }
	pay := client.Update{Set: `status = ?`, Args: []any{"paid"}, If: `status = "open" and $hash_key = ?`, IfArgs: []any{h.key}, Return: true}
	for _, u := range []client.Update{pay, {Set: `a = 1`}} {
		_, err := update(u)
		require.ErrorIs(h, err, client.ErrNotFound)
	}
	require.NoError(h, h.table.SetTTL(h.Context(), h.key, b("s"), b(`{"total": 1.50, "status": "open"}`), time.Hour))
	before := h.record("s")
	after, err := update(pay)
	require.NoError(h, err)
	require.Equal(h, `{"total": 1.50, "status": "paid"}`, string(after.Value))
	require.Equal(h, before.Expires, after.Expires)
	_, err = update(pay)
	require.ErrorIs(h, err, client.ErrConditionFailed)
	require.ErrorContains(h, err, `must match status = "open"`)
	_, err = update(client.Update{Set: `total += 1, status += 1`})
	require.ErrorIs(h, err, client.ErrInvalidArgument)
	require.Equal(h, after, h.record("s"))

	var calls []*client.Deferred[client.Versioned]
	for range 100 {
		calls = append(calls, h.table.UpdateAsync(h.Context(), h.key, b("new"), client.Update{Set: `n += 0.1`, Create: true}))
	}
	for _, call := range calls {
		_, err := call.Wait(h.Context())
		require.NoError(h, err)
	}
	require.Equal(h, `{"n":10}`, string(h.record("new").Value))
}

func updatesInTransactions(h hashKey) {
	h.set("s", `{"stock":1}`)
	take := func(then ...client.Mutation) error {
		_, err := h.table.Transaction().If(h.key, client.Matches(b("s"), `stock >= 1 and $hash_key = ?`, h.key)).
			Then(h.key, client.UpdateMutation(b("s"), `stock -= 1`)).Then(b("basket"), then...).Commit(h.Context())
		return err
	}
	require.ErrorContains(h, take(client.UpsertMutation(nil, `a = 1 append 1 to a`)), `"basket" "": a field to append to is not an array`)
	grow := client.UpsertMutation(b("large"), `append ? to list`, strings.Repeat("x", 600<<10))
	_, err := h.table.Txn(b("basket")).Then(grow).Commit(h.Context())
	require.NoError(h, err)
	_, err = h.table.Txn(b("basket")).Then(grow).Commit(h.Context())
	require.Error(h, err)
	require.ErrorIs(h, take(grow), client.ErrTooLarge)
	require.NoError(h, take(client.UpsertMutation(nil, `items += 1`)))
	require.ErrorIs(h, take(), client.ErrConditionFailed)
	require.Equal(h, `{"stock":0}`, string(h.record("s").Value))
}

func updatesOfMissingRecords(h hashKey) {
	ctx, s, missing := h.Context(), b("s"), b("missing")
	h.set("s", `{"n":0}`)
	raise := func(sortKey []byte) client.Mutation { return client.UpdateMutation(sortKey, "n += 1") }
	put := client.PutMutation(missing, b("{}"), 0)
	for name, c := range map[string]struct {
		do    []client.Mutation
		fails bool
	}{
		"missing":           {[]client.Mutation{raise(s), raise(missing)}, true},
		"only missing":      {[]client.Mutation{raise(missing)}, true},
		"put too late":      {[]client.Mutation{raise(missing), put}, true},
		"expire first":      {[]client.Mutation{client.ExpireMutation(missing, time.Hour), raise(missing)}, true},
		"put first":         {[]client.Mutation{put, raise(missing)}, false},
		"upsert first":      {[]client.Mutation{client.UpsertMutation(missing, "n = 0"), raise(missing)}, false},
		"with a create TTL": {[]client.Mutation{raise(missing).WithCreateTTL(time.Hour)}, false},
	} {
		for _, commit := range []func() error{
			func() error { _, err := h.txn().Then(c.do...).Commit(ctx); return err },
			func() error { _, err := h.txn().If(client.IsPresent(s)).Then(c.do...).Commit(ctx); return err },
			func() error { _, err := h.table.Transaction().Then(h.key, c.do...).Commit(ctx); return err },
		} {
			if err := commit(); c.fails {
				require.ErrorIs(h, err, client.ErrNotFound, name)
				require.ErrorContains(h, err, `"missing"`, name)
			} else {
				require.NoError(h, err, name)
				require.Equal(h, `{"n":1}`, string(h.record("missing").Value), name)
				require.NoError(h, h.table.Del(ctx, h.key, missing))
			}
		}
	}
	require.Equal(h, `{"n":0}`, string(h.record("s").Value))

	_, err := h.table.Transaction().Then(h.key, client.DeleteMutation(s), raise(s)).Commit(ctx)
	require.ErrorIs(h, err, client.ErrNotFound)
	for _, undecided := range []*client.Txn{
		h.txn().Then(client.DeleteMutation(s), raise(s)),
		h.txn().If(client.IsPresent(s)).Then(raise(missing)).Else(put),
		h.txn().If(client.IsAbsent(s)).Then(put).Else(raise(missing)),
	} {
		_, err := undecided.Commit(ctx)
		require.ErrorIs(h, err, client.ErrInvalidArgument)
	}

	// The caller's own checks keep their results.
	positive := client.Matches(missing, "n > 0")
	require.False(h, h.commit(h.txn().If(positive).Then(raise(missing))).Held)
	r := h.commit(h.txn().If(client.IsPresent(missing)).Then(raise(s)).Else(client.GetMutation(s)))
	require.Len(h, r.Records, 1)
	for range 2 {
		h.commit(h.txn().If(client.IsAbsent(missing)).Then(put).Else(raise(missing)))
		h.commit(h.txn().If(client.IsPresent(missing)).Then(raise(missing)).Else(put))
	}
	require.Equal(h, `{"n":3}`, string(h.record("missing").Value))
	require.NoError(h, h.table.Del(ctx, h.key, missing))
	_, err = h.table.Transaction().Then(h.key, raise(missing)).If(h.key, positive).Commit(ctx)
	var failed *client.ConditionError
	require.ErrorAs(h, err, &failed)
	require.Zero(h, failed.Index)

	require.ErrorIs(h, h.table.Transact(ctx, func(tx *client.Tx) error {
		tx.Update(h.key, missing, "n += 1")
		return nil
	}), client.ErrNotFound)
	require.NoError(h, h.table.Transact(ctx, func(tx *client.Tx) error {
		tx.Upsert(h.key, missing, "n += 1")
		return nil
	}))
}

func conditionsInTransact(h hashKey) {
	h.set("s", `{"stock":3}`)
	h.set("amount", "5")
	runs := 0
	take := func(tx *client.Tx) error {
		amount, err := tx.Get(h.Context(), h.key, b("amount"))
		if runs++; runs == 1 {
			h.set("amount", "2")
		}
		tx.If(h.key, client.Matches(b("s"), `stock >= `+string(amount)))
		tx.Update(h.key, b("s"), `stock -= `+string(amount))
		tx.Incr(h.key, b("sales"), 1)
		return err
	}
	require.NoError(h, h.table.Transact(h.Context(), take), "a stale read is a conflict")
	var failed *client.ConditionError
	require.ErrorAs(h, h.table.Transact(h.Context(), take), &failed)
	require.Equal(h, []int{3, 0}, []int{runs, failed.Index})
	require.ErrorContains(h, h.table.Transact(h.Context(), func(tx *client.Tx) error {
		tx.Incr(h.key, b("sales"), 1)
		_, err := tx.Get(h.Context(), h.key, b("sales"))
		return err
	}), "read the record before changing it")
	require.Equal(h, `{"stock":1} 1`, string(h.record("s").Value)+" "+string(h.record("sales").Value))
}

func filteredFeed(h hashKey) {
	ctx, cancel := context.WithTimeout(h.Context(), time.Minute)
	defer cancel()
	require.NoError(h, admin.New(h.table.Client()).SetEnvs(ctx, h.table.Name(), map[string]string{"changes.keep": "3600"}))
	cluster.Eventually(h, time.Minute, "the feed", func() error { return h.table.CreateGroup(ctx, "g", client.StartNow) })
	const filter = `colour = ?`
	changes, err := h.table.Changes(ctx, client.ChangesOptions{Filter: filter, Args: []any{"red"}})
	require.NoError(h, err)
	h.commit(h.txn().Then(client.UpsertMutation(b("a"), `colour = "blue"`), client.UpsertMutation(b("b"), `colour = "red"`)))
	var first, consumed client.Change
	for first.Kind == 0 {
		first, err = changes.Next()
		require.NoError(h, err)
	}
	require.NoError(h, changes.Close())
	require.Equal(h, `{"colour":"red"}`, string(first.Value))
	require.Equal(h, 2, first.Place)
	require.ErrorIs(h, h.table.Consume(ctx, client.ConsumeOptions{Group: "g", Filter: filter, Args: []any{"red"}}, func(_ context.Context, c client.Change) error {
		consumed = c
		cancel()
		return nil
	}), context.Canceled)
	require.Equal(h, first.ID(), consumed.ID())
}
