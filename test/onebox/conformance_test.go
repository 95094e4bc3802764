package onebox_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/onebox"
)

// The same tests run against the real servers and the fake, so that a program tested with one works with the other.
func TestConformance(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{})
	fake.CreateTable("temp", 8)
	fakeClient, err := client.Open(t.Context(), fake.Metas())
	require.NoError(t, err)
	defer fakeClient.Close()
	for server, c := range map[string]*client.Client{"fake": fakeClient, "real": onebox.Start(t, onebox.Options{Binary: cluster.Binary(t)}).Client()} {
		for name, test := range map[string]func(hashKey){
			"versions": versions, "branches": branches, "checks": checks, "mutations": mutations, "limits": limits, "reverse": reverse, "update": update,
			"steps": transactionSteps, "conditions": transactionConditions, "faults": transactionFaults, "ids": transactionIDs, "transact": transact,
			"decimals": decimals, "increments": txnIncrements, "ranges": rangeLimit, "precedence": conditionsComeFirst,
			"fields": fieldUpdates, "updates": updatesInTransactions, "filters": conditionsInTransact, "feed": filteredFeed,
			"missing": updatesOfMissingRecords,
		} {
			t.Run(server+"/"+name, func(t *testing.T) { test(hashKey{t, c.Table("temp"), b(name)}) })
		}
		t.Run(server+"/permanent", func(t *testing.T) { permanentRecords(hashKey{t, c.Table("temp"), b("permanent")}, c) })
	}
}

func b(s string) []byte { return []byte(s) }

// hashKey is where one test works.
type hashKey struct {
	*testing.T
	table *client.Table
	key   []byte
}

func (h hashKey) set(sortKey, value string) {
	require.NoError(h, h.table.Set(h.Context(), h.key, b(sortKey), b(value)))
}

func (h hashKey) record(sortKey string) client.Versioned {
	r, err := h.table.GetRecord(h.Context(), h.key, b(sortKey))
	require.NoError(h, err)
	return r
}

func (h hashKey) txn() *client.Txn { return h.table.Txn(h.key) }

func (h hashKey) commit(txn *client.Txn) client.TxnResult {
	r, err := txn.Commit(h.Context())
	require.NoError(h, err)
	return r
}

func (h hashKey) scan(r client.Range, o client.ScanOptions) (rows []string) {
	for row, err := range h.table.Scan(h.key, r, o).Rows(h.Context()) {
		require.NoError(h, err)
		rows = append(rows, fmt.Sprintf("%s=%s %v", row.SortKey, row.Value, !row.Expires.IsZero()))
	}
	return rows
}

func versions(h hashKey) {
	_, err := h.table.GetRecord(h.Context(), h.key, b("a"))
	require.ErrorIs(h, err, client.ErrNotFound)
	h.set("a", "")
	first := h.record("a")
	require.Equal(h, []byte{}, first.Value)
	require.Positive(h, first.Version)
	require.Zero(h, first.Expires)
	require.WithinDuration(h, time.Now(), first.Written, time.Minute)
	h.set("b", "")
	require.Equal(h, first, h.record("a"))
	require.NoError(h, h.table.Del(h.Context(), h.key, b("a")))
	h.set("a", "")
	require.Greater(h, h.record("a").Version, first.Version)
}

func branches(h hashKey) {
	create := func() client.TxnResult {
		return h.commit(h.txn().If(client.HasVersion(b("a"), 0)).
			Then(client.PutMutation(b("a"), b("1"), 0), client.PutMutation(b("b"), b("2"), 0)).
			Else(client.GetMutation(b("a")), client.GetMutation(b("none"))))
	}
	r := create()
	require.True(h, r.Held)
	require.Equal(h, []uint64{r.Version, r.Version}, []uint64{h.record("a").Version, h.record("b").Version})
	again := create()
	require.False(h, again.Held)
	require.Equal(h, []client.Versioned{h.record("a"), {}}, again.Records)
	require.True(h, h.commit(h.txn().If(client.HasVersion(b("a"), r.Version)).Then(client.GetMutation(nil))).Held)
}

func checks(h hashKey) {
	h.set("n", "10")
	holding := []client.CheckType{client.ValueExist, client.ValueNotEmpty, client.BytesLess, client.BytesLessOrEqual, client.IntGreaterOrEqual, client.IntGreater}
	for kind := client.ValueNotExist; kind <= client.IntGreater; kind++ {
		holds := func(sortKey string) bool {
			return h.commit(h.txn().If(client.Check{SortKey: b(sortKey), Type: kind, Operand: b("9")}).Then(client.GetMutation(nil))).Held
		}
		require.Equal(h, slices.Contains(holding, kind), holds("n"), "check %d", kind)
		require.Equal(h, kind <= client.ValueNotExistOrEmpty, holds("none"), "check %d without a record", kind)
	}
	_, err := h.txn().If(client.Check{SortKey: b("n"), Type: client.IntLess, Operand: b("x")}).Else(client.PutMutation(b("n"), nil, 0)).Commit(h.Context())
	require.ErrorIs(h, err, client.ErrInvalidArgument)
	require.Equal(h, b("10"), h.record("n").Value)
}

func mutations(h hashKey) {
	for _, k := range []string{"a", "b", "c", "d", "e", "f"} {
		h.set(k, k)
	}
	r := h.commit(h.txn().Then(client.PutMutation(b("bb"), nil, 0), client.DeleteRangeMutation(b("b"), b("d")), client.DeleteRangeMutation(b("f"), nil),
		client.ExpireMutation(b("a"), time.Hour), client.ExpireMutation(b("c"), time.Hour), client.PutMutation(b("e"), b("new"), 0), client.GetMutation(b("e"))))
	require.Equal(h, b("new"), r.Records[0].Value)
	require.Equal(h, []string{"a=a true", "d=d false", "e=new false"}, h.scan(client.Range{}, client.ScanOptions{Expiry: true}))
	require.NoError(h, h.table.Expire(h.Context(), h.key, b("a"), 0))
	require.Zero(h, h.record("a").Expires)
	require.ErrorIs(h, h.table.Expire(h.Context(), h.key, b("b"), time.Hour), client.ErrNotFound)
}

func limits(h hashKey) {
	const limit = 1 << 20
	ctx, exists := h.Context(), client.Check{Type: client.ValueExist}
	h.set("", "")
	for name, write := range map[string]func(value []byte) error{
		"Set": func(v []byte) error { return h.table.Set(ctx, h.key, b("a"), v) },
		"MultiSet": func(v []byte) error {
			return h.table.MultiSet(ctx, h.key, []client.Record{{SortKey: b("a"), Value: v[:limit/2]}, {SortKey: b("b"), Value: v[limit/2:]}})
		},
		"CheckAndSet": func(v []byte) error {
			_, err := h.table.CheckAndSet(ctx, h.key, exists, client.Put{SortKey: b("a"), Value: v})
			return err
		},
		"CheckAndMutate": func(v []byte) error {
			_, err := h.table.CheckAndMutate(ctx, h.key, exists, []client.Mutation{client.PutMutation(b("a"), v, 0)})
			return err
		},
		"Txn": func(v []byte) error {
			_, err := h.txn().Then(client.PutMutation(b("a"), v, 0)).Commit(ctx)
			return err
		},
	} {
		require.NoError(h, write(make([]byte, limit)), name)
		before := h.record("a").Version
		require.ErrorIs(h, write(make([]byte, limit+1)), client.ErrTooLarge, name)
		require.Equal(h, before, h.record("a").Version, name)
	}
}

// reverse has more records, and more expired ones in a row, than a server examines for one request.
func reverse(h hashKey) {
	rows := make([]client.Row, 8000)
	for i := range rows {
		rows[i] = client.Row{HashKey: h.key, SortKey: fmt.Appendf(nil, "%04d", i), Value: b("v")}
		if i > 500 && i < 4000 {
			rows[i].Expires = time.Now().Add(-time.Hour)
		} else if i%2 == 0 {
			rows[i].Expires = time.Now().Add(time.Hour)
		}
	}
	_, err := h.table.SetRows(h.Context(), rows)
	require.NoError(h, err)
	for _, r := range []client.Range{{}, {Start: b("0100"), StartExclusive: true, Stop: b("7000"), StopInclusive: true}} {
		for _, o := range []client.ScanOptions{
			{}, {Expiry: true, NoValue: true}, {SortKeys: client.Filter{Type: client.MatchPostfix, Pattern: b("007")}},
			{SortKeys: client.Filter{Type: client.MatchPrefix, Pattern: b("04")}, PageSize: 7},
		} {
			want := h.scan(r, o)
			require.NotEmpty(h, want)
			slices.Reverse(want)
			o.Reverse = true
			require.Equal(h, want, h.scan(r, o), "%+v %+v", r, o)
		}
	}
}

func update(h hashKey) {
	numbers := typed.New(h.table, typed.JSON[int]())
	require.NoError(h, numbers.SetTTL(h.Context(), string(h.key), "n", 1, time.Hour))
	expires, overtaken := h.record("n").Expires, false
	n, err := numbers.Update(h.Context(), string(h.key), "n", func(old int, _ bool) (int, error) {
		if overtaken {
			return old * 10, nil
		}
		overtaken = true
		_, err := h.table.Incr(h.Context(), h.key, b("n"), 1)
		return -1, err
	})
	require.NoError(h, err)
	require.Equal(h, 20, n)
	require.Equal(h, expires, h.record("n").Expires)
}
