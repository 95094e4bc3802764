package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Words of other stores are advice only: none hides a verb, and each leads to one.
func TestWordsOfOtherStoresLeadToVerbs(t *testing.T) {
	seen := map[string]bool{}
	for _, e := range elsewhere {
		for _, word := range strings.Fields(e.words) {
			v, _ := find([]string{word})
			require.Nil(t, v, "%s is a verb", word)
			if e.here != "" { // a reason may say why a noun lacks a verb
				require.Empty(t, under(word), "%s has verbs", word)
			}
			require.False(t, seen[word], "%s is there twice", word)
			seen[word] = true
		}
		v, _ := find(strings.Fields(strings.ReplaceAll(e.here, ",", "")))
		require.True(t, v != nil || e.reason != "", "%s leads to %s", e.words, e.here)
	}
	require.Equal(t, "here it is import", suggestion([]string{"LOAD", "x.csv"}))
	require.Contains(t, suggestion([]string{"disk-balance"}), "by itself")
}
