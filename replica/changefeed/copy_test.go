package changefeed

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/shard"
)

// oneByOne copies sorted keys, one to a page.
type oneByOne struct {
	source
	keys [][]byte
}

func (s oneByOne) CopyFrom(_ feed.Position, from []byte, _ int) (shard.Changes, error) {
	i, _ := slices.BinarySearchFunc(s.keys, from, bytes.Compare)
	if i == len(s.keys) {
		return shard.Changes{}, nil
	}
	return shard.Changes{Page: (&feed.Change{Kind: feed.Put, Key: s.keys[i]}).AppendTo(nil, 1), Next: append(bytes.Clone(s.keys[i]), 0)}, nil
}

func TestCopyTellsNoHiddenKey(t *testing.T) {
	var s oneByOne
	for i := range 60 {
		s.keys = append(s.keys, key.Append([]byte{0, byte(i / 7)}, []byte([]string{"hidden", "public", "secret"}[i%3]), []byte{byte(i)}))
	}
	slices.SortFunc(s.keys, bytes.Compare)
	f, shown := Follow{Copy: true}, 0
	for more := true; more; more = len(f.From) > 0 {
		out, err := f.read(s, func(c *feed.Change) bool { return bytes.Contains(c.Key, []byte("public")) })
		require.NoError(t, err)
		require.NotRegexp(t, "hidden|secret", string(out.Page)+string(out.Next))
		f.From, shown = out.Next, shown+bytes.Count(out.Page, []byte("public"))
	}
	require.Equal(t, 20, shown)
}
