package records

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

// Tables have no schema, so a misspelt field name is not an error. Instead, the shell warns if no row of a
// result has a value for the field.

// checkablePaths returns the field paths for which the shell can check whether any returned record has the
// field. It starts from the paths in the query's columns and sort order, and keeps only the document fields that
// the servers include in their replies.
func (r *request) checkablePaths() []string {
	return slices.DeleteFunc(r.namedPaths(), func(path string) bool {
		isRaw := slices.Contains([]string{"$hash_key", "$sort_key", "$value"}, path)
		return isRaw || r.NoValue || len(r.Fields) > 0 && !slices.Contains(r.Fields, path)
	})
}

func (r *request) namedPaths() []string {
	paths := slices.Concat(r.sources(), r.orderSources())
	slices.Sort(paths)
	return slices.Compact(paths)
}

// absentFrom returns the paths that no record in page contains. It modifies paths.
func absentFrom(page *client.QueryPage, paths []string) []string {
	return slices.DeleteFunc(paths, func(path string) bool {
		parsed, err := expr.ParsePaths(path)
		if err != nil {
			return true
		}
		for _, r := range page.Records {
			if len(expr.Extract(parsed, 0, expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value})) > 0 {
				return true
			}
		}
		return false
	})
}

func warnOfAbsent(c *cli.Run, sources []string) {
	for _, source := range sources {
		if strings.Contains(source, expr.ExpiresPath) { // it cannot be misspelt
			continue
		}
		c.PrintWarnings(warn.FieldWithoutValues.New("no row has a value for " + source +
			`; check its spelling and case, and write a name with dots as $value["a.b"]`))
	}
}
