package typed_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
)

func TestViewsOfSeveralTypesShareATransaction(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		ctx, texts := t.Context(), typed.New(numbers.Raw(), typed.String())
		require.NoError(t, numbers.SetTTL(ctx, "h", "s", 1, time.Hour))
		require.NoError(t, texts.Set(ctx, "old", "", "text"))
		require.NoError(t, numbers.Raw().Transact(ctx, func(tx *client.Tx) error {
			text, err := texts.In(tx).Get(ctx, "old", "")
			require.NoError(t, err)
			texts.In(tx).Del("old", "")
			texts.In(tx).Set("new", "", text)
			for range 2 {
				_, err = numbers.In(tx).Update(ctx, "h", "s", increment)
			}
			return err
		}))
		requireValue(t, numbers, 3)
		ttl, err := numbers.Raw().TTL(ctx, []byte("h"), []byte("s"))
		require.NoError(t, err)
		require.Equal(t, time.Hour, ttl)
		moved, _ := cluster.Value("temp", []byte("new"), nil)
		require.Equal(t, "text", string(moved))
		require.Equal(t, 2, cluster.Len("temp"))
	})
}

func TestInvalidWriteAbortsTheTransaction(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		require.ErrorIs(t, numbers.Transact(t.Context(), func(tx typed.Tx[float64]) error {
			tx.Set("a", "", 1)
			tx.Set("b", "", math.NaN())
			return nil
		}), typed.ErrCodec)
		other := typed.New(numbers.Raw().Client().Table("other"), typed.String())
		require.ErrorContains(t, numbers.Raw().Transact(t.Context(), func(tx *client.Tx) error {
			other.In(tx).Set("a", "", "text")
			return nil
		}), "a different table")
		require.Zero(t, cluster.Len("temp"))
	})
}

func TestCreateSeesTheEarlierWritesOfItsTransaction(t *testing.T) {
	withTable(t, func(t *testing.T, cluster *fakekv.Cluster, numbers *typed.Table[float64]) {
		require.ErrorIs(t, numbers.Transact(t.Context(), func(tx typed.Tx[float64]) error {
			tx.Create("h", "s", 1)
			tx.Create("h", "s", 2)
			return nil
		}), client.ErrConditionFailed)
		require.Zero(t, cluster.Len("temp"))
		require.NoError(t, numbers.Set(t.Context(), "h", "s", 1))
		require.NoError(t, numbers.Transact(t.Context(), func(tx typed.Tx[float64]) error {
			tx.Del("h", "s")
			tx.Create("h", "s", 3)
			return nil
		}))
		requireValue(t, numbers, 3)
	})
}
