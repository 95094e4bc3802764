package docs

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

var citation = regexp.MustCompile(`\b(docs/[\w./-]+\.md)(?:#([\w-]+))?`)

// Messages, comments, charts and scripts cite pages by their path, and no redirect catches a page that has moved.
func TestCitedPagesExist(t *testing.T) {
	skip.IfShort(t)
	sources := []string{".go", ".sh", ".yaml", ".yml", ".service", ".toml", ".thrift"}
	skipped := []string{"testdata", "node_modules", "bin", "data"}
	cited := 0
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		if entry.IsDir() && (strings.HasPrefix(entry.Name(), ".") || slices.Contains(skipped, entry.Name())) {
			return filepath.SkipDir
		}
		if !slices.Contains(sources, filepath.Ext(path)) || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		for _, m := range citation.FindAllStringSubmatch(read(t, path), -1) {
			cited++
			if assert.FileExists(t, root+m[1], "cited in %s", path) && m[2] != "" {
				assert.Contains(t, anchors(read(t, root+m[1])), m[2], "cited in %s", path)
			}
		}
		return nil
	}))
	require.NotZero(t, cited)
}
