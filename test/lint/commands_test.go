package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMetaCommandsAreCalledTyped keeps code from fetching the text form of a meta server's reply.
func TestMetaCommandsAreCalledTyped(t *testing.T) {
	for _, f := range sources(t) {
		if strings.HasPrefix(f.path, "test/") || strings.HasSuffix(f.path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", f.path))
		require.NoError(t, err)
		if strings.Contains(string(text), ".MetaCommand(") {
			t.Errorf("%s calls MetaCommand: use admin.Call, or another method of client/admin", f.path)
		}
	}
}
