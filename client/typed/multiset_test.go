package typed_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
)

func allValues(t *testing.T, numbers *typed.Table[float64]) map[string]float64 {
	t.Helper()
	values := map[string]float64{}
	for r, err := range numbers.All(t.Context()) {
		require.NoError(t, err)
		values[r.HashKey+"/"+r.SortKey] = r.Value
	}
	return values
}

func TestSeveralValuesAreWrittenAtOnce(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx := t.Context()
		require.NoError(t, numbers.MultiSet(ctx, "a", map[string]float64{"x": 1, "y": 2}))
		_, err := numbers.MultiSetTTLAsync(ctx, "b", map[string]float64{"x": 3}, time.Minute).Wait(ctx)
		require.NoError(t, err)
		errs, err := numbers.BatchSet(ctx, []typed.Entry[float64]{
			{HashKey: "c", SortKey: "x", Value: 4}, {HashKey: "d", Value: 5, TTL: time.Minute},
		})
		require.NoError(t, err)
		require.Equal(t, []error{nil, nil}, errs)
		require.Equal(t, map[string]float64{"a/x": 1, "a/y": 2, "b/x": 3, "c/x": 4, "d/": 5}, allValues(t, numbers))
		time.Sleep(2 * time.Minute)
		require.Equal(t, map[string]float64{"a/x": 1, "a/y": 2, "c/x": 4}, allValues(t, numbers))
	})
}

func TestOneBadValueStopsAllWrites(t *testing.T) {
	withTable(t, func(t *testing.T, _ *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, values := t.Context(), map[string]float64{"x": 1, "y": math.NaN()}
		entries := []typed.Entry[float64]{{HashKey: "a", Value: 1}, {HashKey: "b", Value: math.NaN()}}
		require.ErrorIs(t, numbers.MultiSet(ctx, "a", values), typed.ErrCodec)
		_, err := numbers.MultiSetAsync(ctx, "a", values).Wait(ctx)
		require.ErrorIs(t, err, typed.ErrCodec)
		_, err = numbers.BatchSet(ctx, entries)
		require.ErrorIs(t, err, typed.ErrCodec)
		_, err = numbers.BatchSetAsync(ctx, entries).Wait(ctx)
		require.ErrorIs(t, err, typed.ErrCodec)
		require.Empty(t, allValues(t, numbers))
	})
}
