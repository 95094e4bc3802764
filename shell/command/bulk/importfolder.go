package bulk

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/cli"
)

// maxFolderEntries limits the number of entries that are examined when the user names a directory instead of
// files.
const maxFolderEntries = 1000

// refuseDirectory returns the usage error for an argument that is a directory. The error suggests the glob
// pattern that matches the most files in or below dir.
func refuseDirectory(dir string) error {
	counts, best := map[string]int{}, ""
	visited := 0
	// errors only affect the suggestion
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		visited++
		switch {
		case err != nil || visited > maxFolderEntries:
			return fs.SkipAll
		case name == ".":
		case entry.IsDir() && isAuxiliary(entry.Name()):
			return fs.SkipDir
		case !entry.IsDir() && !isAuxiliary(entry.Name()):
			pattern := patternOf(name)
			counts[pattern]++
			if counts[pattern] > counts[best] {
				best = pattern
			}
		}
		return nil
	})
	if best == "" {
		return cli.Usagef(dir + " is a directory; name the files to import")
	}
	return cli.Usagef(dir + " is a directory; name the files in it, such as " + filepath.Join(dir, best))
}

// isAuxiliary reports whether name is a metadata file that accompanies exported data, such as Spark's
// _SUCCESS or a DynamoDB manifest.
func isAuxiliary(name string) bool {
	return strings.IndexAny(name, "._") == 0 || strings.HasPrefix(name, "manifest-") ||
		strings.HasSuffix(name, rejectsEnding)
}

// patternOf returns a glob pattern that matches files with the same directory depth and extension as name,
// such as */*.json.gz.
func patternOf(name string) string {
	ending := path.Ext(name)
	if !strings.EqualFold(ending, textfile.Ending(name)) { // a compressed file has two extensions
		ending = path.Ext(strings.TrimSuffix(name, ending)) + ending
	}
	return strings.Repeat("*/", strings.Count(name, "/")) + "*" + ending
}
