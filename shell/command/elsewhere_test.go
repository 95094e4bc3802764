package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/shell/cli"
)

// A row that a verb or an earlier row hides would never be shown.
func TestAdviceForWordsOfOtherToolsIsReachableAndTrue(t *testing.T) {
	for _, e := range cli.Elsewhere {
		for word := range strings.FieldsSeq(e.Words) {
			assert.Empty(t, cli.Name([]string{word}), word)
			assert.Contains(t, cli.AdviceFor(strings.ToUpper(strings.ReplaceAll(word, "_", "-"))), e.Here+e.Reason)
		}
		for advice := range strings.SplitSeq(e.Here, ", or ") {
			words := strings.Fields(strings.NewReplacer(",", "", ":", "").Replace(advice))
			assert.True(t, e.Here == "" || cli.Name(words) != "", "%q is no command", advice)
		}
	}
}
