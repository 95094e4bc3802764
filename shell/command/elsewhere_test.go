package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A row that a verb or an earlier row hides would never be shown.
func TestAdviceForWordsOfOtherToolsIsReachableAndTrue(t *testing.T) {
	for _, e := range elsewhere {
		for word := range strings.FieldsSeq(e.words) {
			assert.Empty(t, Name([]string{word}), word)
			assert.Contains(t, adviceFor(strings.ToUpper(strings.ReplaceAll(word, "_", "-"))), e.here+e.reason)
		}
		for advice := range strings.SplitSeq(e.here, ", or ") {
			words := strings.Fields(strings.NewReplacer(",", "", ":", "").Replace(advice))
			assert.True(t, e.here == "" || Name(words) != "", "%q is no command", advice)
		}
	}
}
