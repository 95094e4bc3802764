package query

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/kv/expr"
)

var expiresPath, _ = expr.ParsePaths(expr.ExpiresPath) // the path is valid

// Selected returns the value of a record for the query's caller. The servers project only the stored value, so if the
// query's fields include $expires, Selected adds it as a member. A whole value is returned unchanged.
func (r *Run) Selected(rec *Record) []byte {
	fields := r.request.Fields
	if !expr.ProjectsExpiry(fields) || rec.Expire == 0 {
		return rec.Value
	}
	members, isObject := bytes.CutSuffix(rec.Value, []byte("}"))
	if isWhole := len(fields.Project(nil, nil)) == 0; isWhole || !isObject {
		return rec.Value
	}
	separator := ","
	if len(members) == len("{") {
		separator = ""
	}
	expires := expr.Extract(expiresPath, 0, expr.Row{Expire: rec.Expire})
	return fmt.Appendf(nil, "%s%s%q:%s}", members, separator, expr.ExpiresPath, expires)
}
