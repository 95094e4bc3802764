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

// TestEveryCheckRunsSomewhere: test/plan runs a package both with and without the race detector if one of
// its files has the build tag `race`. It would miss a test that learned of the detector in another way.
func TestEveryCheckRunsSomewhere(t *testing.T) {
	tagged := regexp.MustCompile(`(?m)^//go:build .*\brace\b`)
	exported := regexp.MustCompile(`(?m)^(const|var) [A-Z]`)
	asks := regexp.MustCompile(`(==|!=|case) "-race"|"GORACE"`)
	for _, f := range sources(t) {
		text := f.text(t)
		if !strings.Contains(text, "race") && !strings.Contains(text, "GORACE") {
			continue // the patterns are slow
		}
		if f.path != "test/lint/tests_test.go" && asks.MatchString(text) || tagged.MatchString(text) && exported.MatchString(text) {
			t.Errorf("%s: a package may learn of the race detector only from a file of its own with the build tag `race`", f.path)
		}
	}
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
