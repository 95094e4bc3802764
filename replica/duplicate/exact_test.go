package duplicate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
)

func TestExactExpiriesGoOnlyToClustersThatTakeThem(t *testing.T) {
	c := feed.Change{Kind: feed.Put, Key: key.AppendStored(nil, []byte("h"), []byte("f")), Expire: 7, Exact: object.Expiry{KeyMS: 1}}
	for takes, want := range map[bool]object.Expiry{false: {}, true: c.Exact} {
		var r request
		r.Slots, r.to.ExactExpiry = key.AllSlots, takes
		r.add(key.AllSlots, 1, &c)
		require.NotEmpty(t, r.Page)
		require.NoError(t, r.Each(func(_ uint64, sent *feed.Change) error {
			require.Equal(t, want, sent.Exact)
			return nil
		}))
	}
}
