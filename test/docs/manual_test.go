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
	for _, page := range pages(t, "start", "guides", "operating", "reference", "internals", "history") {
		if movedPages[page] == "" {
			assert.Contains(t, index, "]("+page+")", "docs/README.md must list the page")
		}
	}
}

// movedPages maps the paths that released programs, charts, packages and alert rules print to the current pages.
var movedPages = map[string]string{
	"changes.md":                      "guides/changes.md",
	"compatibility.md":                "reference/pegasus.md",
	"disks.md":                        "operating/disks.md",
	"duplication.md":                  "operating/duplication.md",
	"embedded.md":                     "guides/embedded.md",
	"http.md":                         "reference/http.md",
	"install.md":                      "start/install.md",
	"kubernetes.md":                   "operating/kubernetes.md",
	"operations.md":                   "operating/recovery.md",
	"security.md":                     "operating/security.md",
	"shell.md":                        "reference/shell.md",
	"upgrading.md":                    "history/retired-builds.md",
	"reference/retired-builds.md":     "history/retired-builds.md",
	"reference/upgrading-from-0.x.md": "history/upgrading-from-0.x.md",
	"reference/upgrading-from-1.1.md": "history/upgrading-from-1.1.md",
}

func TestOldAddressesLeadOn(t *testing.T) {
	for old, page := range movedPages {
		relative, err := filepath.Rel(filepath.Dir(old), page)
		require.NoError(t, err)
		assert.Contains(t, read(t, root+"docs/"+old), "]("+relative, old)
	}
}
