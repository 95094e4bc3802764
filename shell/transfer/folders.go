package transfer

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// partitionFolder matches the name of a partition folder. Spark, Hive and Arrow write a partitioned data set
// as events/year=2024/part-0.parquet. The files then have no year column, and its value appears only in the
// folder name.

var partitionFolder = regexp.MustCompile(`^([\pL_][^=]*)=(.*)$`)

// nullPartition is the value that stands for NULL in a partition folder's name.
const nullPartition = "__HIVE_DEFAULT_PARTITION__"

// folderFields returns the columns encoded in the names of the partition folders directly above file. Their
// values are strings.
func folderFields(file string) (fields []Field) {
	for dir := filepath.Dir(file); ; dir = filepath.Dir(dir) {
		found := partitionFolder.FindStringSubmatch(filepath.Base(dir))
		if found == nil {
			return fields
		}
		f := Field{Name: unescapeFolder(found[1]), JSON: []byte("null")}
		if found[2] != nullPartition {
			// invalid UTF-8 is replaced, so the error can be ignored
			f.JSON, _ = jsontext.AppendQuote(nil, unescapeFolder(found[2]))
		}
		if !hasField(fields, f.Name) {
			fields = slices.Insert(fields, 0, f)
		}
	}
}

func unescapeFolder(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

func hasField(fields []Field, name string) bool {
	return slices.ContainsFunc(fields, func(f Field) bool { return fold(f.Name) == fold(name) })
}

// chooseFolders keeps only the partition-folder columns that the mapping uses and that the file itself does
// not have.
func (r *fieldRows) chooseFolders(ofFile []Field) {
	r.folders = slices.DeleteFunc(r.folders, func(f Field) bool {
		named := slices.ContainsFunc(r.m.given, func(w *wanted) bool { return w.folded == fold(f.Name) })
		return hasField(ofFile, f.Name) || r.m.ignores(newColumn(f.Name)) || !named && !r.m.takesAll()
	})
	for _, f := range r.folders {
		r.m.warnings.add(0, remark("the column %.60q is taken from the folder name, as a string", f.Name))
	}
}
