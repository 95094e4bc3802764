package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// Words of other stores are advice only: none hides a verb, and each leads to one.
func TestWordsOfOtherStoresLeadToVerbs(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range cli.Elsewhere {
		for _, word := range strings.Fields(e.Words) {
			v, _ := cli.Find([]string{word})
			require.Nil(t, v, "%s is a verb", word)
			if e.Here != "" { // a reason may say why a noun lacks a verb
				require.Empty(t, cli.Under(word), "%s has verbs", word)
			}
			require.False(t, seen[word], "%s is there twice", word)
			seen[word] = true
		}
		v, _ := cli.Find(strings.Fields(strings.ReplaceAll(e.Here, ",", "")))
		require.True(t, v != nil || e.Reason != "", "%s leads to %s", e.Words, e.Here)
	}
	require.Equal(t, "in Arion, use import", cli.Suggestion([]string{"LOAD", "x.csv"}))
	require.Contains(t, cli.Suggestion([]string{"disk-balance"}), "automatically")
}
