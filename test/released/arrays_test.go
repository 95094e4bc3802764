package released

import (
	"fmt"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/release"
)

// writeArrays leaves indexes on elements and without case, updates of arrays, and a group with an owner, if the build
// has them.
func (s *site) writeArrays() bool {
	if !release.Arrays.In(int32(s.level())) {
		return false
	}
	s.shell(fmt.Sprintf("create tickets -p 2 -r 1 -e changes.keep=%.0f", forever.Seconds()))
	s.shell(`use tickets
		group create triage --owner ada
		set a 1 '{"sender":"ZOË","tags":["ink","printer"]}'
		set b 2 '{"sender":"Bob","tags":["printer"]}'
		index create tickets by_tag 'tags[*]'
		index create tickets by_sender 'nocase(sender)'
		update a 1 --set 'remove "ink" from tags'
		update b 2 --set 'add "ink" to tags'`)
	return true
}

func (s *site) checkArrays(c *client.Client) {
	find := func(index, filter string) (hashKeys []string) {
		for r, err := range c.Table("tickets").QueryAll(s.t.Context(), client.Query{Index: index, Where: filter}) {
			require.NoError(s.t, err)
			hashKeys = append(hashKeys, string(r.HashKey))
		}
		return hashKeys
	}
	require.Equal(s.t, []string{"b"}, find("by_tag", `tags[*] = "ink"`))
	require.ElementsMatch(s.t, []string{"a", "b"}, find("by_tag", `tags[*] = "printer"`))
	require.Equal(s.t, []string{"a"}, find("by_sender", `nocase(sender) = "Zoë"`))
	require.Contains(s.t, s.shell("use tickets; group list -o json"), `"owner":"ada"`)
}
