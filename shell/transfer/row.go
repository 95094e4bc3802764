package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/arionkv/arion/shell/warn"
)

// row is a CSV row or a JSON object.
type row struct {
	line  int64
	text  []byte // the raw text from the file
	cells []cell
	json  bool
}

// cell is a CSV cell without its quotes, or the encoded value of a JSON member.
type cell struct {
	*column
	text []byte
	used bool
	// entered is true if a path has selected a value inside the cell.
	entered bool
	// null marks a CSV cell that represents NULL. Its text is empty.
	null bool
	// binary marks a JSON string that contains base64-encoded bytes.
	binary bool
	// number marks a numeric cell of a sheet. Its text is always in JSON number syntax, regardless of
	// --decimal_comma.
	number bool
	// quoted marks a CSV cell that was enclosed in quotes.
	quoted bool
	// explicit marks a cell that export has encoded as bytes. It is not missing even if its text is empty.
	explicit bool
}

func (c *cell) isBlank() bool {
	return len(c.text) == 0 || (!c.quoted && len(bytes.TrimSpace(c.text)) == 0)
}

// column holds the name and the state shared by all cells of one column.
type column struct {
	name   string
	folded string // normalised name, used for matching
	// unused and zoneless are true once the summary says that the column is not imported, or has no time zone.
	unused, zoneless bool
	// unnamed is true if the header has no name for the column. remark is a pending remark about the column's name.
	unnamed bool
	remark  warn.Warning
	// unit is the percent or currency sign seen on the column's numbers.
	unit string
	// typing says how the cells are converted. It is nil until mapper.typingOf is called.
	typing *typing
}

func newColumn(name string) *column { return &column{name: name, folded: fold(name)} }

var foldedSeparators = strings.NewReplacer(" ", "_", "-", "_", "\u00a0", "_", "\r\n", "_", "\n", "_")

// fold normalises a column name for matching. It ignores letter case, surrounding white space, and the kind
// of separator between words.
func fold(name string) string {
	folded := foldedSeparators.Replace(strings.ToLower(trimName(name)))
	return cmp.Or(joinedNames[folded], folded)
}

// Fold returns the form in which column names are compared.
func Fold(name string) string { return fold(name) }

var joinedNames = map[string]string{"hashkey": "hash_key", "sortkey": "sort_key", "ttlseconds": "ttl_seconds"}

func trimName(name string) string {
	return strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' })
}

// wanted is a column that a mapping looks for.
type wanted struct {
	*column
	flag string // the flag that selects this column
	seen bool
	// topLevel is true if the flag cannot name a path.
	topLevel bool
	// keyType is the value of --sort_key_type for this column, if any.
	keyType string
	// parts lists the columns of a key that is joined from several columns.
	parts []*wanted
}

// take returns the cell for column w and marks it as used. It returns nil if w is nil or there is no such
// cell. It prefers an exact name match, then a folded match, and then a JSON path.
func (r *row) take(w *wanted) (found *cell, err error) {
	if w == nil {
		return nil, nil
	}
	exact, similar := 0, 0
	for i := range r.cells {
		switch c := &r.cells[i]; {
		case c.folded != w.folded:
		case c.name == w.name:
			found, exact = c, exact+1
		case exact == 0:
			found, similar = c, similar+1
		}
	}
	if exact > 1 || exact == 0 && similar > 1 {
		return nil, fmt.Errorf("the column %q appears more than once; rename one", w.name)
	}
	if found == nil {
		found = r.atPath(w.name)
	}
	if found != nil {
		found.used, w.seen = true, true
	}
	return found, nil
}

// find returns the first cell whose folded column name equals folded, or nil.
func (r *row) find(folded string) *cell {
	for i := range r.cells {
		if r.cells[i].folded == folded {
			return &r.cells[i]
		}
	}
	return nil
}

// need is like take, but returns an error if the column does not exist.
func (r *row) need(w *wanted) (*cell, error) {
	c, err := r.take(w)
	if c == nil && err == nil {
		if err := r.wrapped(w); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("it has no %s; its fields are %s, and %s names the one to take", w.name, r.names(), w.flag)
	}
	return c, err
}

// wrapped returns an error if a JSON row appears to be a wrapper around the real rows, such as {"data":[{…}]}.
// It is called for a row that lacks column w. The row counts as a wrapper if it has a field whose value is an
// array of objects, and either that is the row's only field or the array contains the name of column w.
func (r *row) wrapped(w *wanted) error {
	for _, c := range r.cells {
		objects := r.json && isArrayOfObjects(c.text)
		if objects && (len(r.cells) == 1 || bytes.Contains(c.text, []byte(`"`+w.name+`"`))) {
			w.seen = true // suppress the warning about the flag, which would be misleading
			return wrapperError{w.name, c.name}
		}
	}
	return nil
}

func isArrayOfObjects(value []byte) bool {
	return value[0] == '[' && bytes.HasPrefix(bytes.TrimSpace(value[1:]), []byte("{"))
}

// wrapperError is the error for a JSON object that lacks a column, and seems to hold the real rows in one field.
type wrapperError struct{ lacked, field string }

func (e wrapperError) Error() string {
	return fmt.Sprintf("it has no %s, and seems to wrap its records in the field %.60q; "+
		"import that array alone, as jq '.[%.60q]' prints it", e.lacked, e.field, e.field)
}

// names formats the names of the row's first columns for an error message.
func (r *row) names() string {
	const shown = 20
	var names []string
	for _, c := range r.cells[:min(len(r.cells), shown)] {
		names = append(names, strconv.Quote(fmt.Sprintf("%.60s", c.name)))
	}
	if len(r.cells) > shown {
		names = append(names, "…")
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// isNull reports whether a cell is absent, NULL or JSON's null.
func (r *row) isNull(c *cell) bool { return c == nil || c.null || r.json && c.text[0] == 'n' }

// bytes returns the decoded content of a cell in a newly allocated slice. For a JSON value other than a
// string, it returns the compact JSON text.
func (r *row) bytes(c *cell) (b []byte, err error) {
	switch {
	case c == nil || len(c.text) == 0:
		return nil, nil
	case c.binary:
		b, err = decodeBase64(c.text)
	case r.json:
		b, err = decodeJSON(c.text, byteColumns[c.folded])
	case len(c.text) > maxCell:
		err = errCellSize
	default:
		b = bytes.Clone(c.text)
	}
	if err == nil && len(b) > maxCell {
		err = errCellSize
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.name, err)
	}
	return b, nil
}

// byteColumns lists the columns in which export writes arbitrary bytes.
var byteColumns = map[string]bool{"hash_key": true, "sort_key": true, "key": true, "value": true, "indexes": true}

// word returns the trimmed text of a short cell, such as a time, a number or a name. It returns "" if the
// cell is absent or null.
func (r *row) word(c *cell) (string, error) {
	if r.isNull(c) {
		return "", nil
	}
	const longest = 1000
	if len(c.text) > longest {
		return "", fmt.Errorf("%s: it is longer than %d bytes", c.name, longest)
	}
	b, err := r.bytes(c)
	return strings.TrimSpace(string(b)), err
}

// firstText returns the raw text of the row's first cell.
func (r *row) firstText() []byte {
	if len(r.cells) == 0 {
		return nil
	}
	return r.cells[0].text
}
