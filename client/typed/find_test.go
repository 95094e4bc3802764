package typed_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
)

type ticket struct {
	Tags    []string   `json:"tags"`
	Minutes int        `json:"minutes"`
	Opened  typed.Time `json:"opened"`
	Sum     []byte     `json:"sum"`
}

var nine = time.Date(2026, 1, 1, 9, 0, 0, 0, time.UTC)

// withTickets stores three tickets under the hash keys 0, 1 and 2. As time.Time, their times would sort backwards.
func withTickets(t *testing.T, test func(*testing.T, *typed.Table[ticket])) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		tickets := typed.New(numbers.Raw(), typed.JSON[ticket]())
		west := time.FixedZone("", -3600)
		for i, opened := range []time.Time{nine, nine.Add(time.Second / 2), nine.Add(time.Second).In(west)} {
			v := ticket{Tags: []string{"all", fmt.Sprint("t", i%2)}, Minutes: 10 + i, Opened: typed.Time{Time: opened}}
			require.NoError(t, tickets.Set(t.Context(), fmt.Sprint(i), "", v))
		}
		test(t, tickets)
	})
}

func hashKeysOf[V any](t *testing.T, table *typed.Table[V], q typed.Query) (keys string) {
	for r, err := range table.FindAll(t.Context(), q) {
		require.NoError(t, err)
		keys += r.HashKey
	}
	return keys
}

func TestTimesSort(t *testing.T) {
	withTickets(t, func(t *testing.T, tickets *typed.Table[ticket]) {
		index := admin.Index{Name: "by_time", Paths: []string{"opened"}}
		require.NoError(t, admin.New(tickets.Raw().Client()).CreateIndex(t.Context(), "temp", index))
		for _, arg := range []any{nine, &nine, typed.Time{Time: nine}} {
			q := typed.Query{Where: "opened > ?", Args: []any{arg}, OrderBy: []string{"opened desc"}}
			require.Equal(t, "21", hashKeysOf(t, tickets, q))
		}
		q := typed.Query{Where: "opened in ?", Args: []any{[]time.Time{nine}}}
		require.Equal(t, "0", hashKeysOf(t, tickets, q))
		plan, err := tickets.Explain(t.Context(), q)
		require.NoError(t, err)
		require.Equal(t, "by_time", plan.Index)
		far := ticket{Opened: typed.Time{Time: nine.AddDate(9000, 0, 0)}}
		require.ErrorIs(t, tickets.Set(t.Context(), "far", "", far), typed.ErrCodec)
	})
}

func TestBytesAsParametersFollowTheFields(t *testing.T) {
	withTickets(t, func(t *testing.T, tickets *typed.Table[ticket]) {
		ctx, sum := t.Context(), []byte("wxyz")
		set := client.Update{Set: "sum = ?", Args: []any{sum}}
		got, err := tickets.UpdateFields(ctx, "0", "", set)
		require.NoError(t, err)
		require.Equal(t, sum, got.Sum)
		require.NoError(t, tickets.Transact(ctx, func(tx typed.Tx[ticket]) error {
			tx.If("0", "", "sum = ?", sum)
			tx.UpdateFields("1", "", "sum = ?", sum)
			return nil
		}))
		last := typed.Query{Where: "$hash_key = ?", Args: []any{[]byte("2")}, Scan: true}
		_, err = tickets.UpdateWhere(ctx, last, set, client.BulkOptions{})
		require.NoError(t, err)
		all := typed.Query{Where: "sum in ?", Args: []any{[][]byte{sum}}, Scan: true}
		require.Len(t, hashKeysOf(t, tickets, all), 3)
		deleted, err := tickets.DeleteWhere(ctx, all, client.BulkOptions{})
		require.NoError(t, err)
		require.EqualValues(t, 3, deleted.Changed)
	})
}

func TestEachParameterFollowsItsOwnField(t *testing.T) {
	type file struct {
		Name string `json:"name"`
		Data []byte `json:"data,omitempty"`
	}
	type mail struct {
		file
		Files []*file
		Sums  map[string][][]byte
		From  net.IP
		Extra any
		Sent  time.Time
		Read  []typed.Time
	}
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		mails, b := typed.New(numbers.Raw(), typed.JSON[mail]()), []byte("wxyz")
		require.NoError(t, mails.Set(t.Context(), "m", "", mail{Files: []*file{{}}}))
		_, err := mails.UpdateFields(t.Context(), "m", "", client.Update{
			Set: `name = ?, data = ?, Files[0].name = ?, Files[0].data = ?, Extra = ?, other = ?, From = ?,
				Sent = ?, Read = ? append ? to Sums[?]`,
			Args: []any{b, b, b, b, b, b, []byte("::1"), nine, []time.Time{nine}, b, []byte("md5")},
		})
		require.NoError(t, err)
		stored, err := numbers.Raw().Get(t.Context(), []byte("m"), nil)
		require.NoError(t, err)
		require.JSONEq(t, `{"name":"wxyz", "data":"d3h5eg==", "Files":[{"name":"wxyz", "data":"d3h5eg=="}],
			"Extra":"wxyz", "other":"wxyz", "From":"::1", "Sums":{"md5":["d3h5eg=="]},
			"Sent":"2026-01-01T09:00:00Z", "Read":["`+typed.TimeKey(nine)+`"]}`, string(stored))
		q := typed.Query{
			Where: `name = ? and Files[*].data = ? and contains(Sums.md5, ?) and name in ? and Sent = ? and Read[*] = ?`,
			Args:  []any{b, b, b, [][]byte{b}, nine, nine}, Scan: true,
		}
		require.Equal(t, "m", hashKeysOf(t, mails, q))
	})
}

func TestEmptyHashKeySelectsNobody(t *testing.T) {
	withTickets(t, func(t *testing.T, tickets *typed.Table[ticket]) {
		require.Equal(t, "1", hashKeysOf(t, tickets, typed.Query{HashKey: new("1")}))
		_, err := tickets.Count(t.Context(), typed.Query{HashKey: new(""), Scan: true})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
	})
}

func TestAggregateIntoStructs(t *testing.T) {
	type effort struct {
		Minutes int    `select:"sum(minutes)"`
		Tag     string `select:"tags[*]"`
		Tickets int    `select:"count(*)"`
	}
	withTickets(t, func(t *testing.T, tickets *typed.Table[ticket]) {
		ctx, q := t.Context(), typed.Query{Scan: true, OrderBy: []string{"count(*)"}, Limit: 2}
		got, err := typed.Aggregate[effort](ctx, tickets, q)
		require.NoError(t, err)
		require.Equal(t, []effort{{11, "t1", 1}, {22, "t0", 2}}, got)

		type mean struct {
			Tag     string  `select:"lower(tags[*])"`
			Minutes float64 `select:"sum(2 * minutes) / count(*)"`
		}
		pairs := typed.Query{Scan: true, Having: "count(*) = ?", HavingArgs: []any{2}}
		means, err := typed.Aggregate[mean](ctx, tickets, pairs)
		require.NoError(t, err)
		require.Equal(t, []mean{{"t0", 22}}, means)

		require.NoError(t, tickets.Raw().Set(ctx, []byte("0"), nil, []byte(`{"tags":["t0","all"],"minutes":"ten"}`)))
		got, err = typed.Aggregate[effort](ctx, tickets, q)
		require.ErrorIs(t, err, typed.ErrSkipped)
		require.ErrorContains(t, err, "1 in sum(minutes)")
		require.Equal(t, effort{12, "t0", 2}, got[1])

		_, err = typed.Aggregate[struct {
			Mean int `select:"avg(minutes)"`
		}](ctx, tickets, typed.Query{Scan: true})
		require.ErrorIs(t, err, typed.ErrCodec, "11.5 is not rounded")
		_, err = typed.Aggregate[ticket](ctx, tickets, q)
		require.ErrorContains(t, err, "field Tags")
	})
}

func TestFeedDecodesValues(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, c := t.Context(), numbers.Raw().Client()
		envs := map[string]string{"changes.keep": "600", "changes.old_values": "true"}
		_, err := admin.New(c).CreateTable(ctx, "items", admin.CreateOptions{Envs: envs})
		require.NoError(t, err)
		items := typed.New(c.Table("items"), typed.JSON[item]())
		changes, err := items.Changes(ctx, client.ChangesOptions{Details: true})
		require.NoError(t, err)
		defer func() { require.NoError(t, changes.Close()) }()
		require.NoError(t, items.Raw().Set(ctx, []byte("h"), nil, []byte("no JSON")))
		_, err = changes.Next()
		require.ErrorIs(t, err, typed.ErrCodec)
		for i, old := range []*item{nil, {1}} {
			require.NoError(t, items.Set(ctx, "h", "", item{i + 1}))
			got, err := changes.Next()
			require.NoError(t, err)
			want := typed.Change[item]{Kind: client.ChangePut, HashKey: "h", Value: item{i + 1}, Old: old, Raw: got.Raw}
			require.Equal(t, want, got)
		}

		working, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		var copied item
		o := client.ConsumeOptions{Group: "g", Start: client.StartWithCopy}
		err = items.Consume(working, o, func(_ context.Context, c typed.Change[item]) error {
			copied = c.Value
			stop()
			return nil
		})
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, item{2}, copied)
	})
}
