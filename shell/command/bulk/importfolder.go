package bulk

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

// maxFolderEntries limits the number of entries that are examined when the user names a directory instead of
// files.
const maxFolderEntries = 1000

// refuseDirectory returns the usage error for an argument that is a directory. The error suggests the glob
// pattern that matches the most files in or below dir.
func refuseDirectory(dir string) error {
	if format := tableFormatOf(dir); format != "" {
		return cli.Usagef(describeTableFormat(dir, format))
	}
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

// tableFormatsOf returns a refusal if a Parquet file belongs to a table whose metadata decides which files are current.
func tableFormatsOf(files []string) []warn.Warning {
	checked := map[string]bool{}
	for _, file := range files {
		dir := filepath.Dir(file)
		if textfile.Ending(file) != ".parquet" || checked[dir] {
			continue
		}
		checked[dir] = true
		if format := tableFormatOf(dir); format != "" {
			return []warn.Warning{warn.TableFormat.New(describeTableFormat(file, format))}
		}
	}
	return nil
}

func describeTableFormat(name, format string) string {
	return name + " belongs to " + format + " table, whose files may still contain deleted and outdated rows; " +
		"export the table's current rows to a new Parquet file, and import that"
}

// tableFormatOf returns the name of the table format that dir or a directory above it has, or "".
func tableFormatOf(dir string) string {
	dir, _ = filepath.Abs(dir) // on error, only the working directory is examined
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	for below := ""; dir != below; dir, below = filepath.Dir(dir), dir {
		for _, format := range []struct{ name, pattern string }{
			{"a Delta Lake", "_delta_log"}, {"a Hudi", ".hoodie"}, {"an Iceberg", "metadata/*.metadata.json*"},
		} {
			if found, _ := fs.Glob(os.DirFS(dir), format.pattern); len(found) > 0 { // the patterns are valid
				return format.name
			}
		}
	}
	return ""
}
