package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func (f source) text(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join("../..", f.path))
	require.NoError(t, err)
	return string(text)
}

// TestCacheSeesWhatProgramsRead: Go's test cache does not know the files that a child process reads.
func TestCacheSeesWhatProgramsRead(t *testing.T) {
	declares := regexp.MustCompile(`cluster\.(Binary|DependOnCheckout)\(`)
	runs, declared := map[string]bool{}, map[string]bool{}
	for _, f := range sources(t) {
		if dir := path.Dir(f.path); strings.HasPrefix(dir, "test/") && !strings.HasPrefix(dir, "test/clients") && strings.HasSuffix(f.path, "_test.go") {
			runs[dir] = runs[dir] || slices.Contains(f.imports, "os/exec") && strings.Contains(f.text(t), "exec.Command")
			declared[dir] = declared[dir] || declares.MatchString(f.text(t))
		}
	}
	require.True(t, runs["test/compat"], "the packages that start programs must be found")
	for dir := range runs {
		// The simulation starts other programs only in its long forms, which never use the cache.
		if runs[dir] && !declared[dir] && dir != "test/sim" {
			t.Errorf("the tests of %s start programs: call cluster.DependOnCheckout, or their cached result may be stale", dir)
		}
	}
}
