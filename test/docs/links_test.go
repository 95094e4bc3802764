package docs

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	link        = regexp.MustCompile(`\]\(([\w./-]+\.\w+|LICENSE)(?:#([\w-]+))?\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\w -]`)
)

func TestLinks(t *testing.T) {
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md"} {
		files, _ := filepath.Glob(root + pattern)
		require.NotEmpty(t, files)
		for _, file := range files {
			for _, m := range link.FindAllStringSubmatch(read(t, file), -1) {
				target := filepath.Join(filepath.Dir(file), m[1])
				if assert.FileExists(t, target, "linked from %s", file) && m[2] != "" {
					assert.Contains(t, anchors(read(t, target)), m[2], "linked from %s", file)
				}
			}
		}
	}
}

func anchors(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}
