package onebox_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
)

// other returns a further hash key of the test.
func (h hashKey) other(n int) hashKey {
	h.key = fmt.Appendf(nil, "%s-%d", h.key, n)
	return h
}

func (h hashKey) commitAll(txn *client.Transaction) client.TransactionResult {
	r, err := txn.Commit(h.Context())
	require.NoError(h, err)
	return r
}

func (h hashKey) fails(want error, txn *client.Transaction) error {
	_, err := txn.Commit(h.Context())
	require.ErrorIs(h, err, want)
	require.False(h, client.IsUnknownOutcome(err))
	return err
}

func (h hashKey) all() []string { return h.scan(client.Range{}, client.ScanOptions{Expiry: true}) }

func transactionSteps(h hashKey) {
	g := h.other(1)
	require.NoError(h, h.table.SetTTL(h.Context(), h.key, b("n"), b("010"), time.Hour))
	for _, k := range []string{"a", "b", "c", "d"} {
		g.set(k, k)
	}
	a := g.record("a")
	r := h.commitAll(h.table.Transaction().
		Then(g.key, client.GetMutation(b("a"))).
		Then(h.key, client.IncrMutation(b("n"), 5), client.PutMutation(b("empty"), nil, 0), client.GetMutation(b("empty"))).
		Then(g.key, client.DeleteMutation(b("a")), client.GetMutation(b("a")), client.DeleteRangeMutation(b("b"), b("d")),
			client.ExpireMutation(b("d"), time.Hour), client.IncrMutation(b("new"), -1)).
		If(g.key, client.IsPresent(b("a"))).If(h.key, client.IsAtLeast(b("n"), 10)))
	require.Equal(h, a, r.Records[0])
	require.Equal(h, [][]byte{b("15"), {}, nil, b("-1")}, [][]byte{r.Records[1].Value, r.Records[2].Value, r.Records[3].Value, r.Records[4].Value})
	require.Zero(h, r.Records[1].Version)
	require.Equal(h, []string{"empty= false", "n=15 true"}, h.all())
	require.Equal(h, []string{"d=d true", "new=-1 false"}, g.all())
	require.NotZero(h, r.Number)
	require.Zero(h, h.commitAll(h.table.Transaction().Then(g.key, client.GetMutation(b("d")))).Number)
}

func transactionConditions(h hashKey) {
	g := h.other(1)
	g.set("n", "10")
	version := g.record("n").Version
	for _, pair := range [][2]client.Check{
		{client.HasVersion(b("n"), version), client.HasVersion(b("n"), version+1)},
		{client.HasVersion(b("none"), 0), client.HasVersion(b("n"), 0)},
		{client.HasValue(b("n"), b("10")), client.HasValue(b("none"), nil)},
		{client.IsPresent(b("n")), client.IsPresent(b("none"))},
		{client.IsAbsent(b("none")), client.IsAbsent(b("n"))},
		{client.IsAtLeast(b("n"), 10), client.IsAtLeast(b("n"), 11)},
	} {
		write := func(checks ...client.Check) *client.Transaction {
			return h.table.Transaction().Then(h.key, client.PutMutation(b("a"), nil, 0)).If(h.key, client.IsAbsent(b("a"))).If(g.key, checks...)
		}
		failed, _ := errors.AsType[*client.ConditionError](h.fails(client.ErrConditionFailed, write(pair[:]...)))
		require.Equal(h, &client.ConditionError{Index: 2, HashKey: g.key, Check: pair[1]}, failed)
		require.Empty(h, h.all())
		h.commitAll(write(pair[0]))
		require.Len(h, h.all(), 1)
		require.NoError(h, h.table.Del(h.Context(), h.key, b("a")))
	}
}

func transactionFaults(h hashKey) {
	g := h.other(1)
	g.set("text", "x")
	g.set("large", fmt.Sprint(math.MaxInt64))
	write := func() *client.Transaction {
		return h.table.Transaction().Then(h.key, client.PutMutation(b("a"), nil, 0))
	}
	require.ErrorContains(h, h.fails(client.ErrInvalidArgument, write().If(g.key, client.IsAtLeast(b("text"), 1))), `"text" must be at least 1, but`)
	for _, k := range []string{"text", "large"} {
		txn := write().If(g.key, client.IsPresent(b(k))).Then(g.key, client.DeleteMutation(b("other")), client.IncrMutation(b(k), 1))
		require.ErrorContains(h, h.fails(client.ErrInvalidArgument, txn), `"`+k+`" is not a 64-bit integer`)
	}
	require.ErrorContains(h, h.fails(client.ErrTooLarge, write().Then(g.key, client.PutMutation(b("a"), make([]byte, 1<<20+1), 0))), "replica.max_value_size")
	many := func(keys int) *client.Transaction {
		txn := write()
		for i := 1; i < keys; i++ {
			txn.Then(h.other(i).key, client.IncrMutation(b("n"), int64(i)))
		}
		return txn
	}
	require.ErrorContains(h, h.fails(client.ErrTooLarge, many(client.MaxTransactionKeys+1)), "101 hash keys, and the limit is 100")
	require.Empty(h, h.all())
	for i, r := range h.commitAll(many(client.MaxTransactionKeys)).Records {
		require.Equal(h, fmt.Sprint(i+1), string(r.Value))
	}
	large := h.table.Transaction()
	for i := range 4 { // the limit on values applies to each hash key alone
		large.Then(h.other(i).key, client.PutMutation(b("a"), make([]byte, 1_000_000), 0))
	}
	h.commitAll(large)
}

func transactionIDs(h hashKey) {
	g := h.other(1)
	count := func(id string, ttl time.Duration) *client.Transaction {
		return h.table.Transaction().WithID(id).Then(h.key, client.IncrMutation(b("n"), 1)).Then(g.key, client.PutMutation(b("a"), nil, ttl))
	}
	done := func(id string) bool {
		done, err := h.table.TransactionOutcome(h.Context(), id)
		require.NoError(h, err)
		return done
	}
	first := h.commitAll(count("first", time.Hour))
	require.False(h, first.Repeated)
	first.Repeated = true
	require.Equal(h, first, h.commitAll(count("first", time.Hour+time.Minute)), "a TTL that is sent later ends later")
	require.True(h, done("first"))
	_ = h.fails(client.ErrInvalidArgument, count("first", time.Hour).Then(g.key, client.DeleteMutation(nil)))

	require.False(h, done("asked"))
	_ = h.fails(client.ErrCanceled, count("asked", 0))

	_ = h.fails(client.ErrConditionFailed, count("unmet", 0).If(g.key, client.IsPresent(b("large"))))
	g.set("large", strings.Repeat("v", 20<<10))
	_ = h.fails(client.ErrConditionFailed, count("unmet", 0).If(g.key, client.IsPresent(b("large"))))
	require.False(h, done("unmet"))
	require.Equal(h, b("1"), h.record("n").Value)

	large := count("large", 0).Then(g.key, client.GetMutation(b("large")))
	require.Len(h, h.commitAll(large).Records, 2)
	require.True(h, h.commitAll(large).RecordsLost)
	require.Equal(h, b("2"), h.record("n").Value)
}

// transact has a plain write create, change or delete a record that the transaction only reads.
func transact(h hashKey) {
	ctx, g, numbers := h.Context(), h.other(1), typed.New(h.table, typed.JSON[int]())
	var seen []int
	require.NoError(h, numbers.Transact(ctx, func(tx typed.Tx[int]) error {
		n, _ := tx.Get(ctx, string(g.key), "n")
		seen = append(seen, n)
		tx.Set(string(h.key), "runs", len(seen))
		switch len(seen) {
		case 1, 2:
			return numbers.Set(ctx, string(g.key), "n", len(seen))
		case 3:
			return numbers.Del(ctx, string(g.key), "n")
		}
		return nil
	}))
	require.Equal(h, []int{0, 1, 2, 0}, seen)
	require.Equal(h, b("4"), h.record("runs").Value)
}
