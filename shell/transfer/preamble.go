package transfer

import (
	"regexp"
	"slices"
)

// If all cells are text, "Exported by,Ann" above "id,name" has the same shape as "field,meaning" above "id,the key".
// Only the words can tell such a preamble from a header.

var (
	// caption matches the first cell of a line that describes a file.
	caption = regexp.MustCompile(`(?i)(:| by| on| at| of)$|^((export|print)(ed)?|generated|created|report|author|date)\b`)
	// commonName matches frequent names of columns, except those that also describe an id, such as "text" or "code".
	commonName = regexp.MustCompile(
		`(?i)^(\w*[ -]?name|title|label|description|e-?mail|address|city|country|category|status|value|comment)$`)
)

// signsOfPreamble counts the signs that row i, which has a key's name in a cell, is a header below a preamble.
// One is a caption in the first row, and the other is a common name of a column beside the key.
func (o outline) signsOfPreamble(i, at int) (signs int) {
	listsFields := o[i+1:].count(func(r outlineRow) bool { return commonName.MatchString(r.cell(at)) }) > 0
	if listsFields || i+1 == len(o) || o[i].hasValues() || o.isInsideTable(i) {
		return 0
	}
	hasName := slices.ContainsFunc(o[i].cells, commonName.MatchString)
	hasCaption := caption.MatchString(o[0].cell(0))
	switch {
	case hasName && hasCaption:
		return 2
	case at == 0 && (hasName || hasCaption): // "Created by,Document" may be the header of "Ann,ID"
		return 1
	}
	return 0
}
