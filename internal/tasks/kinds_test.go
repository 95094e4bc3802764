package tasks

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// An operator who sees the name of an overdue task looks it up on this page.
func TestReferenceListsEveryKind(t *testing.T) {
	source, err := os.ReadFile("kinds.go")
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/reference/background.md")
	require.NoError(t, err)

	names := regexp.MustCompile(`name: +"([^"]+)"`).FindAllStringSubmatch(string(source), -1)
	require.Len(t, names, strings.Count(string(source), "&Kind{"))
	require.NotEmpty(t, names)
	for _, name := range names {
		if !strings.Contains(string(page), "| `"+name[1]+"` |") {
			t.Errorf("background.md does not list the task %s", name[1])
		}
	}
}
