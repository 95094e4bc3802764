package released

import (
	"encoding/json"
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/release"
)

// writeElements leaves a delete that its index entries make large, and a condition on each element of an array, if the
// build has them.
func (s *site) writeElements(c *client.Client) bool {
	if !release.CountedEntries.In(int32(s.level())) {
		return false
	}
	s.shell(`create baskets -p 2 -r 1; index create baskets by_id 'ids[*]'`)
	ids := make([]int, 500)
	for i := range ids {
		ids[i] = i
	}
	value, err := json.Marshal(map[string]any{"ids": ids})
	require.NoError(s.t, err)
	table := c.Table("baskets")
	for i := range 10 {
		require.NoError(s.t, table.Set(s.t.Context(), []byte("cleared"), fmt.Append(nil, i), value))
	}
	require.NoError(s.t, table.ClearRange(s.t.Context(), []byte("cleared"), client.Range{}))
	s.shell(`use baskets
		set kept 1 '{"ids":[7],"items":[{"sku":"pen"}]}'
		set returned 1 '{"ids":[7],"items":[{"back":"May"},{"back":null}]}'
		delete baskets --where 'items[*].back is not null' --yes`)
	return true
}

func (s *site) checkElements(c *client.Client) {
	var hashKeys []string
	for r, err := range c.Table("baskets").QueryAll(s.t.Context(), client.Query{Index: "by_id", Where: "ids[*] = 7"}) {
		require.NoError(s.t, err)
		hashKeys = append(hashKeys, string(r.HashKey))
	}
	require.Equal(s.t, []string{"kept"}, hashKeys)
}
