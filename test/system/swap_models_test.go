package system

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/cluster"
)

func orderedValues(t *testing.T, o *client.Ordered) (values string, _ error) {
	for r, err := range o.Scan(t.Context(), "", "") {
		if err != nil {
			return values, err
		}
		values += string(r.Value)
	}
	return values, nil
}

func TestOrderedOperationsStayWithOneTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		ctx := t.Context()
		for _, table := range []string{"users", "other"} {
			s.shell("table create " + table + " --model ordered -r 1 --partitions 4")
			for i := range all {
				_, err := s.admin.Client().Table(table).Ordered().Put(ctx, fmt.Sprint("k", i), []byte(table[:1]))
				require.NoError(t, err)
			}
		}
		swapping := func() *client.Ordered {
			tr := &trial{scene: s, event: (*trial).swap, before: 2, happened: make(chan struct{})}
			return cluster.Connect(t, s.Metas(), tr.clientOptions()...).Table("users").Ordered()
		}
		_, err := orderedValues(t, swapping())
		require.ErrorIs(t, err, client.ErrTableReplaced)
		_, err = swapping().Last(ctx, "")
		require.ErrorIs(t, err, client.ErrTableReplaced)
		users := swapping()
		require.ErrorIs(t, users.DeleteRange(ctx, "a", "z"), client.ErrTableReplaced)

		values, err := orderedValues(t, users)
		require.NoError(t, err)
		require.Regexp(t, fmt.Sprintf("^o{%d}$", all), values)
	})
}

func TestPinnedBinsNoticeASwap(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users --model bins -r 1")
		s.shell("table create other --model bins -r 1")
		ctx, users := t.Context(), s.Connect().Table("users").Pinned()
		b, err := users.Bins(ctx)
		require.NoError(t, err)
		defer func() { require.NoError(t, b.Close()) }()
		ignore := func(*client.BinRecord) error { return nil }
		require.NoError(t, b.Scan(ctx, "", 0, ignore))

		s.shell("table swap users other")
		require.ErrorIs(t, b.Scan(ctx, "", 0, ignore), client.ErrTableReplaced)
		_, err = b.Operate(ctx, client.BinName("s", "k"), []bins.Op{client.BinAdd("n", 1)}, client.BinWrite{})
		require.ErrorIs(t, err, client.ErrTableReplaced)
		require.False(t, client.IsUnknownOutcome(err))
	})
}
