package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestMetaCommandsAreCalledTyped keeps code from fetching or parsing the text form of a meta server's reply.
func TestMetaCommandsAreCalledTyped(t *testing.T) {
	legacy, err := os.ReadFile("../../ops/legacy.go")
	require.NoError(t, err)
	var parsers []string
	for _, match := range regexp.MustCompile(`(?m)^func ([A-Z]\w*)\(`).FindAllSubmatch(legacy, -1) {
		parsers = append(parsers, string(match[1]))
	}
	require.Contains(t, parsers, "ParseNodeList")
	untyped := regexp.MustCompile(`\.MetaCommand\(|\bops\.(` + strings.Join(parsers, "|") + `)\(`)
	for _, f := range sources(t) {
		if strings.HasPrefix(f.path, "test/") || strings.HasSuffix(f.path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", f.path))
		require.NoError(t, err)
		if call := untyped.Find(text); call != nil {
			t.Errorf("%s has %s: use a method of client/admin, or admin.Call with a command of ops/metacmd", f.path, call)
		}
	}
}
