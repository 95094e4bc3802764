package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// row is a row of CSV or an object of JSON.
type row struct {
	line  int64
	text  []byte // as it stands in the file
	cells []cell
	json  bool
	// escaped says that the cells of CSV have the escapes that export writes.
	escaped bool
}

// cell is a cell of CSV without its quotes, or the encoded value of a JSON member.
type cell struct {
	*column
	text []byte
	used bool
	// entered says that a path has taken a value from inside it.
	entered bool
	// null marks a cell of CSV that stands for NULL. Its text is empty.
	null bool
	// binary marks a JSON string that holds bytes in base64.
	binary bool
	// number marks a numeric cell of a sheet. Its text is a number of JSON, whatever the flags say of separators.
	number bool
	// quoted marks a cell of CSV that stood in quotes.
	quoted bool
}

// column is what the cells of one name share.
type column struct {
	name   string
	folded string // by which it is matched
	// What has been seen of it, so that each is reported once.
	unused, numbers, strings bool
	// unnamed says that the header has no name for it. note tells what was done about its name, until that is reported.
	unnamed bool
	note    string
	// unit is the percent or currency sign that its numbers have had.
	unit string
	// doubtfulPoint is the line of its first number such as 1.234. decimalPoints says that it has had one such as 1.5.
	doubtfulPoint int64
	decimalPoints bool
	// timeNoted says that its times have been reported. timeChecks counts the cells examined for that.
	timeNoted  bool
	timeChecks int64
	// codes is nil unless its numbers are inferred under --decimal_comma.
	codes *codeSigns
}

func newColumn(name string) *column { return &column{name: name, folded: fold(name)} }

var foldedSeparators = strings.NewReplacer(" ", "_", "-", "_", "\u00a0", "_", "\r\n", "_", "\n", "_")

// fold makes names equal that differ only in letter case, in blanks around them, or in how their
// words are separated.
func fold(name string) string {
	folded := foldedSeparators.Replace(strings.ToLower(trimName(name)))
	return cmp.Or(joinedNames[folded], folded)
}

var joinedNames = map[string]string{"hashkey": "hash_key", "sortkey": "sort_key", "ttlseconds": "ttl_seconds"}

func trimName(name string) string {
	return strings.TrimFunc(name, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' })
}

// wanted is a column that a mapping looks for.
type wanted struct {
	*column
	flag string // that names it
	seen bool
	// parts are the columns of a joined key.
	parts []*wanted
}

// take returns the cell of a column and marks it as used; nil if w is nil or there is no such cell.
// A name that matches exactly is preferred, and a path comes last.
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

// need is take for a column that must exist.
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

// wrapped returns an error if a JSON row that lacks w is a wrapper such as {"data":[{…}]}: it has an
// array of objects that is its only field, or in which w occurs.
func (r *row) wrapped(w *wanted) error {
	for _, c := range r.cells {
		objects := r.json && isArrayOfObjects(c.text)
		if objects && (len(r.cells) == 1 || bytes.Contains(c.text, []byte(`"`+w.name+`"`))) {
			w.seen = true // a warning about its flag would mislead
			return wrapperError(w.name, c.name)
		}
	}
	return nil
}

func isArrayOfObjects(value []byte) bool {
	return value[0] == '[' && bytes.HasPrefix(bytes.TrimSpace(value[1:]), []byte("{"))
}

func wrapperError(lacked, field string) error {
	return fmt.Errorf("it has no %s, and seems to wrap its records in the field %.60q; "+
		"import that array alone, as jq '.[%.60q]' prints it", lacked, field, field)
}

// names lists the first columns for a message.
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

// bytes returns the content of a cell, in memory of its own. A JSON value other than a string is
// stored as its compact text.
func (r *row) bytes(c *cell) (b []byte, err error) {
	switch {
	case c == nil || len(c.text) == 0:
		return nil, nil
	case c.binary:
		b, err = decodeBase64(c.text)
	case r.json:
		b, err = decodeJSON(c.text, byteColumns[c.folded])
	case r.escaped && hasEscapes(c.text):
		b, err = unescape(c.text)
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

// byteColumns are those in which export writes arbitrary bytes.
var byteColumns = map[string]bool{"hash_key": true, "sort_key": true, "key": true, "value": true, "indexes": true}

// word returns a cell that holds a time, a number or a name, without blanks around it. It is empty
// if the cell is absent or null.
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

// firstText returns the first cell as it stands in the file.
func (r *row) firstText() []byte {
	if len(r.cells) == 0 {
		return nil
	}
	return r.cells[0].text
}
