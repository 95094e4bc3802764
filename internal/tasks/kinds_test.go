package tasks

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The manual does not list the tasks, so the report of an overdue task must explain its effect and the remedy.
func TestEveryKindHasEffectAndAdvice(t *testing.T) {
	source, err := os.ReadFile("kinds.go")
	require.NoError(t, err)

	kinds := strings.Split(string(source), "&Kind{")[1:]
	require.NotEmpty(t, kinds)
	for _, kind := range kinds {
		require.Contains(t, kind, "effect: ")
		require.Contains(t, kind, "advice: ")
	}
}
