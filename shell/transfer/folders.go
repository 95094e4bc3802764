package transfer

import (
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// Spark, Hive and Arrow write a partitioned data set as events/year=2024/part-0.parquet. The files then lack the
// column year, whose value is only in the name of their folder.

var partitionFolder = regexp.MustCompile(`^([\pL_][^=]*)=(.*)$`)

// nullPartition is the value in the name of the folder for NULL.
const nullPartition = "__HIVE_DEFAULT_PARTITION__"

// folderFields returns the columns that the folders directly above a file name, as strings.
func folderFields(file string) (fields []Field) {
	for dir := filepath.Dir(file); ; dir = filepath.Dir(dir) {
		found := partitionFolder.FindStringSubmatch(filepath.Base(dir))
		if found == nil {
			return fields
		}
		f := Field{Name: unescapeFolder(found[1]), JSON: []byte("null")}
		if found[2] != nullPartition {
			f.JSON, _ = jsontext.AppendQuote(nil, unescapeFolder(found[2])) // it replaces what is not UTF-8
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

// chooseFolders keeps the columns of the folders that the mapping takes and the file lacks.
func (r *fieldRows) chooseFolders(ofFile []Field) {
	r.folders = slices.DeleteFunc(r.folders, func(f Field) bool {
		named := slices.ContainsFunc(r.m.given, func(w *wanted) bool { return w.folded == fold(f.Name) })
		return hasField(ofFile, f.Name) || r.m.ignores(newColumn(f.Name)) || !named && !r.m.takesAll()
	})
	for _, f := range r.folders {
		r.m.warnings.add(0, fmt.Sprintf("the column %.60q is taken from the name of the folder, as a string; --ignore_columns leaves it out", f.Name))
	}
}
