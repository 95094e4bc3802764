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

// maxFolderEntries bounds the search of a directory that was named in place of its files.
const maxFolderEntries = 1000

// refuseDirectory returns an error with the pattern that matches the most files in or below a directory.
func refuseDirectory(dir string) error {
	counts, best := map[string]int{}, ""
	visited := 0
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error { // it is only advice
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

// isAuxiliary reports whether a file accompanies the data, as Spark's _SUCCESS and DynamoDB's manifests do.
func isAuxiliary(name string) bool {
	return strings.IndexAny(name, "._") == 0 || strings.HasPrefix(name, "manifest-") ||
		strings.HasSuffix(name, rejectsEnding)
}

// patternOf returns the pattern for the files with the same depth and ending, such as */*.json.gz.
func patternOf(name string) string {
	ending := path.Ext(name)
	if !strings.EqualFold(ending, textfile.Ending(name)) { // it is compressed
		ending = path.Ext(strings.TrimSuffix(name, ending)) + ending
	}
	return strings.Repeat("*/", strings.Count(name, "/")) + "*" + ending
}
