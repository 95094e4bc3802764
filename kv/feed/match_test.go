package feed

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

func TestMatchingKeepsPlaces(t *testing.T) {
	wanted, other := key.AppendStored(nil, []byte("h"), []byte("s")), key.AppendStored(nil, []byte("h"), []byte("t"))
	yes, no := []byte(`{"a":1}`), []byte(`{"a":2}`)
	var w Writer
	w.Reset(0)
	for _, c := range []Change{
		{Kind: Put, Key: other, Value: yes},
		{Kind: Put, Key: wanted, Value: no, Old: yes},
		{Kind: Put, Key: wanted, Value: yes},
		{Kind: Remove, Key: wanted, Old: no},
		{Kind: Expired, Key: wanted, Old: yes},
		{Kind: Remove, Key: other},
		{Kind: Remove, Key: wanted},
		{Kind: Wipe, Slots: key.AllSlots},
	} {
		w.add(&c)
	}
	page := AppendBatch(nil, 1, w.Bytes())
	for _, text := range []string{`$sort_key = "s"`, `a = 1`} { // the second meets the gaps of the first
		f, err := expr.ParseFilter(text)
		require.NoError(t, err)
		page, err = Matching(page, f, false)
		require.NoError(t, err)
	}
	places := []int{0}
	require.NoError(t, EachBatch(page, func(_ uint64, batch []byte) error {
		return Read(batch, func(c *Change) error {
			places = append(places, places[len(places)-1]+1+c.Skipped)
			return nil
		})
	}))
	require.Equal(t, []int{3, 5, 7, 8}, places[1:])
}
