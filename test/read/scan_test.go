package read_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// TestOpenRanges: batches one after another have each record once, whichever way the
// range is read.
func TestOpenRanges(t *testing.T) {
	r, v, own, gone := halved(t)
	want := slices.Concat(own, gone)
	for _, reverse := range []bool{false, true} {
		span := kv.Span{Upper: key.StoredEnd}
		rows, err := r.Query(v, &kv.Range{Span: span, Reverse: reverse, Open: true, Want: kv.Want{As: hashKeys{}, MaxRows: 7}})
		var batches []string
		for {
			require.NoError(t, err)
			require.Equal(t, kv.OK, rows.Status)
			batches = append(batches, string(rows.Encoded.AppendTo(nil)))
			next := rows.Open
			rows.Release()
			if next == 0 {
				break
			}
			rows, err = r.Query(v, next)
		}
		require.Len(t, batches, 12)
		if reverse {
			slices.Reverse(batches)
		}
		got := strings.Fields(strings.Join(batches, ""))
		require.ElementsMatch(t, want, got)
		require.True(t, slices.IsSortedFunc(got, func(a, b string) int { return int(slotOf(a)) - int(slotOf(b)) }))
	}
}

func slotOf(hashKey string) uint16 { return key.SlotOf(key.Hash([]byte(hashKey), nil)) }

func TestNoQuery(t *testing.T) {
	r, v, _, _ := halved(t)
	for _, tc := range []struct {
		q    kv.Query
		want kv.Status
	}{
		{nil, kv.Invalid},
		{kv.Resume(0), kv.NotFound},
		{&kv.Lookup{}, kv.OK},
		{&kv.Range{}, kv.OK},
	} {
		rows, err := r.Query(v, tc.q)
		require.NoError(t, err)
		require.Equal(t, tc.want, rows.Status)
		require.Nil(t, rows.Encoded)
		rows.Release()
	}
}
