package typed_test

import (
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
)

func TestEveryCallHasAnAsynchronousForm(t *testing.T) {
	loops := []string{
		"Scan", "All", "ParallelScan", "ParallelScanPrefix", "FindAll", "QueryAll", "Changes", "Consume", "ConsumeBatches",
	}
	table := reflect.TypeFor[*typed.Table[float64]]()
	for m := range table.Methods() {
		isCall := m.Type.NumIn() > 1 && m.Type.In(1) == reflect.TypeFor[context.Context]()
		if isCall && !slices.Contains(loops, m.Name) {
			_, ok := table.MethodByName(strings.TrimSuffix(m.Name, "Async") + "Async")
			require.True(t, ok, m.Name)
		}
	}
}

func TestDrainStoresWritesThatWereJustMade(t *testing.T) {
	ctx := context.Background()
	for name, write := range map[string]func(*typed.Table[float64], string){
		"Set":    func(n *typed.Table[float64], k string) { n.SetAsync(ctx, k, "s", 1) },
		"Update": func(n *typed.Table[float64], k string) { n.UpdateAsync(ctx, k, "s", increment) },
		"Transact": func(n *typed.Table[float64], k string) {
			n.TransactAsync(ctx, func(tx typed.Tx[float64]) error {
				tx.Set(k, "s", 1)
				return nil
			})
		},
		"after a read": func(n *typed.Table[float64], k string) {
			n.GetAsync(ctx, k, "s").ChainErrback(func(error) *client.Deferred[float64] {
				return n.UpdateAsync(ctx, k, "s", increment)
			})
		},
		"AsyncOn": func(n *typed.Table[float64], k string) {
			client.AsyncOn(ctx, n.Raw().Client(), func(ctx context.Context) (int, error) {
				time.Sleep(time.Second)
				return 0, n.Set(ctx, k, "s", 1)
			})
		},
	} {
		withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
			for i := range 20 {
				write(numbers, fmt.Sprint(i))
			}
			require.NoError(t, numbers.Raw().Client().Drain(t.Context()))
			require.Equal(t, 20, cluster.Len("temp"), name)
		})
	}
}

func awaited[T any](t *testing.T, d *client.Deferred[T]) T {
	t.Helper()
	v, err := d.Wait(t.Context())
	require.NoError(t, err)
	return v
}

func requireFailure[T any](t *testing.T, want error, d *client.Deferred[T]) {
	t.Helper()
	_, err := d.Wait(t.Context())
	require.ErrorIs(t, err, want)
}

func TestAsynchronousFormsConvertAndCopy(t *testing.T) {
	type parcel struct {
		Tag []byte `json:"tag"`
		N   int    `json:"n"`
	}
	type total struct {
		N int `select:"sum(n)"`
	}
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, parcels := t.Context(), typed.New(numbers.Raw(), typed.JSON[parcel]())
		buffer, tag := []byte("a"), []byte("a")
		set := parcels.SetTTLAsync(ctx, "h", "s", parcel{buffer, 1}, time.Hour)
		buffer[0] = 'x'
		awaited(t, set)
		require.Equal(t, parcel{tag, 1}, awaited(t, parcels.GetAsync(ctx, "h", "s")))
		require.Equal(t, time.Hour, awaited(t, parcels.Raw().TTLAsync(ctx, []byte("h"), []byte("s"))))

		keys := []typed.Key{{"h", "s"}, {"h", "absent"}}
		batch := parcels.BatchGetAsync(ctx, keys)
		clear(keys)
		require.Equal(t, map[typed.Key]parcel{{"h", "s"}: {tag, 1}}, awaited(t, batch))

		q := typed.Query{HashKey: new("h"), Where: "tag = ?", Args: []any{tag}}
		raise := client.Update{Set: "n += 1, tag = ?", Args: []any{tag}}
		require.Equal(t, parcel{tag, 2}, awaited(t, parcels.UpdateFieldsAsync(ctx, "h", "s", raise)))
		require.EqualValues(t, 1, awaited(t, parcels.UpdateWhereAsync(ctx, q, raise, client.BulkOptions{})).Changed)
		require.Equal(t, parcel{tag, 3}, awaited(t, parcels.FindAsync(ctx, q)).Records[0].Value)
		require.EqualValues(t, 1, awaited(t, parcels.CountAsync(ctx, q)))
		require.EqualValues(t, 1, awaited(t, parcels.ExplainAsync(ctx, q)).Shards)
		require.Equal(t, []total{{3}}, awaited(t, typed.AggregateAsync[total](ctx, parcels, q)))

		requireFailure(t, typed.ErrCodec, numbers.GetAsync(ctx, "h", "s"))
		requireFailure(t, typed.ErrCodec, numbers.SetAsync(ctx, "h", "s", math.NaN()))
		requireFailure(t, client.ErrNotFound, numbers.GetAsync(ctx, "h", "absent"))
		requireFailure(t, client.ErrInvalidArgument, typed.AggregateAsync[int](ctx, parcels, q))

		awaited(t, parcels.DeleteWhereAsync(ctx, q, client.BulkOptions{}))
		awaited(t, numbers.SetAsync(ctx, "h", "other", 1))
		awaited(t, numbers.DelAsync(ctx, "h", "other"))
		require.Zero(t, cluster.Len("temp"))
	})
}
