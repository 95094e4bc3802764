package lint

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// go mod tidy follows the tests of every package that a program links, and puts their modules into its go.sum.
func TestUsersInheritFewModules(t *testing.T) {
	allowed := []string{
		"github.com/apache/thrift", "github.com/cespare/xxhash", "github.com/google/btree", "github.com/stretchr/testify",
		"github.com/twmb/murmur3", "github.com/zeebo/xxh3", "go.uber.org/goleak",
		"golang.org/x/crypto", "golang.org/x/sync", "golang.org/x/sys", "golang.org/x/text",
	}
	for _, dir := range []string{"client/admin", "client/documents", "client/typed", "test/fakekv"} {
		for _, f := range tidiedSources(t, dir) {
			for _, imported := range f.imports {
				if strings.Contains(imported, ".") && !strings.HasPrefix(imported, module) && !within(imported, allowed) {
					t.Errorf("users of %s inherit %s from %s: move the test that needs it under test/", dir, imported, f.path)
				}
			}
		}
	}
}

// tidiedSources returns the files that a package links, the tests beside those, and the files that these tests link.
func tidiedSources(t *testing.T, dir string) []source {
	linked := map[string]bool{}
	for _, f := range linkedSources(t, dir) {
		linked[path.Dir(f.path)] = true
	}
	require.Contains(t, linked, dir)
	tests := slices.DeleteFunc(sources(t), func(f source) bool {
		return !linked[path.Dir(f.path)] || !strings.HasSuffix(f.path, "_test.go")
	})
	packages := []string{dir}
	for _, f := range tests {
		for _, imported := range f.imports {
			other, own := strings.CutPrefix(imported, module)
			if own && !slices.Contains(packages, other) {
				packages = append(packages, other)
			}
		}
	}
	return append(tests, linkedSources(t, packages...)...)
}
