package docs

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// pages returns the pages of some folders of docs, by their paths below it.
func pages(t *testing.T, folders ...string) (all []string) {
	t.Helper()
	for _, folder := range folders {
		files, err := filepath.Glob(root + "docs/" + folder + "/*.md")
		require.NoError(t, err)
		require.NotEmpty(t, files, folder)
		for _, file := range files {
			all = append(all, filepath.Join(folder, filepath.Base(file)))
		}
	}
	return all
}

// A new cluster has every feature, so only those who upgrade need the numbers of levels.
func TestLevelsStayOnTheirPage(t *testing.T) {
	numbered := regexp.MustCompile(`(?i)release\s+level(\]\(\S+\))?\s+\d`)
	for _, page := range pages(t, "start", "guides", "operating", "reference") {
		if page != "reference/release-levels.md" {
			assert.Empty(t, numbered.FindAllString(read(t, root+"docs/"+page), -1), "%s: move this to release-levels.md", page)
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	index := read(t, root+"docs/README.md")
	for _, page := range pages(t, "start", "guides", "operating", "reference", "internals") {
		assert.Contains(t, index, "]("+page+")", "docs/README.md must list the page")
	}
}
