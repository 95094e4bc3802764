package transfer

import (
	"regexp"
	"slices"
)

// If all cells are text, the preamble "Exported by,Ann" above the header "id,name" has the same shape as the
// header "field,meaning" above the data "id,the key". This file distinguishes the two cases by looking at the
// words.

var (
	// caption matches the first cell of a line that describes the file, such as "Exported by".
	caption = regexp.MustCompile(`(?i)(:| by| on| at| of)$|^((export|print)(ed)?|generated|created|report|author|date)\b`)
	// commonName matches common column names. It excludes words that could also describe an ID, such as "text"
	// or "code".
	commonName = regexp.MustCompile(
		`(?i)^(\w*[ -]?name|title|label|description|e-?mail|address|city|country|category|status|value|comment)$`)
)

// signsOfPreamble counts the indications that row i is a header with introductory lines above it. The caller
// passes the index of the column in which row i has the name of a key column. There are two possible
// indications: the file's first row starts with a caption, and row i contains another commonly used column name.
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
	// in other columns one sign is not enough: "Created by,Document" could be the header for "Ann,ID"
	case at == 0 && (hasName || hasCaption):
		return 1
	}
	return 0
}
