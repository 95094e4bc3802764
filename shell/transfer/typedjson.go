package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/shell/warn"
)

// DynamoDB and MongoDB export JSON in which each value is wrapped in an object that names its type, such as
// {"N":"3"} or {"$numberLong":"3"}. This file detects such rows and converts their values to plain JSON
// before they are mapped. dynamodb.go and mongodb.go implement the conversions.

// typedJSON holds the state for detecting and converting a file's type wrappers.
type typedJSON struct {
	m *mapper
	// format is DynamoDB or MongoDB once a row has been recognised as such, and empty until then.
	format Format
	plain  []byte // holds the converted values of the current row
}

// maxTypedRow is the maximum size of a row that is converted. DynamoDB items are at most 400 KB, and MongoDB
// documents at most 16 MiB before they are written as JSON.
const maxTypedRow = 2 * maxCell

var errTypedRowSize = fmt.Errorf("it is larger than the limit of %d MiB for rows of DynamoDB and MongoDB", maxTypedRow>>20)

// dollarName matches a member name that starts with $, as opposed to a value such as "$5".
var dollarName = regexp.MustCompile(`"\$\w+"\s*:`)

// makePlain converts the row that has just been read, if it has type wrappers.
func (r *jsonRows) makePlain() error {
	t, m := &r.typed, r.typed.m
	if m.format != JSONL {
		t.format = m.format
	} else if m.Plain || !m.named() {
		return nil
	}
	if t.format != MongoDB {
		item, err := t.itemOf(&r.row)
		if err != nil {
			return err
		}
		if item != nil {
			t.format, r.row.cells = DynamoDB, r.row.cells[:0]
			if err := r.members.each(item, r.add); err != nil {
				return err
			}
		}
		if t.format == DynamoDB {
			return t.convertItem(&r.row)
		}
	}
	if bytes.IndexByte(r.text, '$') < 0 || !dollarName.Match(r.text) {
		return nil
	}
	return t.convertDocument(&r.row)
}

// itemOf returns the attributes of the DynamoDB item in row r. The row may be the item itself, or an object that
// contains the item. It returns nil if the row holds no DynamoDB item.
func (t *typedJSON) itemOf(r *row) ([]byte, error) {
	key := t.m.key
	if len(key.parts) > 0 {
		key = key.parts[0]
	}
	if i := slices.IndexFunc(r.cells, func(c cell) bool { return c.folded == key.folded }); i >= 0 {
		if r.cells[i].text[0] != '{' {
			return nil, nil
		}
		if isAttribute(r.cells[i].text) && isItem(r.text) {
			return r.text, nil
		}
	}
	if t.format == "" && r.atPath(key.name) != nil { // the key flag is a path into the wrappers, so leave them intact
		return nil, nil
	}
	member := func(name string) []byte {
		if i := slices.IndexFunc(r.cells, func(c cell) bool { return c.name == name && c.text[0] == '{' }); i >= 0 {
			return r.cells[i].text
		}
		return nil
	}
	if keys := member("Keys"); keys != nil && member("Metadata") != nil && isItem(keys) { // an incremental export
		if err := t.checkNewest(r.line, keys, member("Metadata")); err != nil {
			return nil, err
		}
		if member("NewImage") == nil {
			return nil, fmt.Errorf("the item %.200s was deleted, and import deletes nothing; delete it yourself", keys)
		}
		if t.m.Spread {
			t.m.warnings.add(0, warn.ExportOrder.New("with --spread, an incremental export would not remove the "+
				"attributes that were deleted; use --document"))
		}
		return member("NewImage"), nil
	}
	if item := member("Item"); item != nil && len(r.cells) == 1 && (t.format == DynamoDB || isItem(item) || hasTypedKey(item, key.name)) {
		t.checkFullExport()
		return item, nil
	}
	return nil, nil
}

// hasTypedKey reports whether the item's key is a DynamoDB attribute. This identifies an item even if another
// attribute is malformed, so that the error can name that attribute.
func hasTypedKey(item []byte, name string) bool {
	key := valueAt(item, name)
	return key != nil && isAttribute(key)
}

func (t *typedJSON) convertItem(r *row) error {
	t.checkExpiry(r, expiresInDynamoDB, "DynamoDB expires an item only if an attribute with exactly that name has a "+
		"Unix time at most five years in the past")
	for _, c := range r.cells {
		if !t.m.isExpiryOpen() || !isExpiryName(c.folded) || t.m.ignores(c.column) {
			continue
		}
		if kind, value := soleChild(c.text); kind == "N" && looksLikeTime(strings.Trim(string(value), `"`)) {
			t.m.warnings.add(0, unusedExpiry(c.name))
		}
	}
	return t.convert(r, func(*cell) bool { return true }, appendAttribute)
}

func isExpiryName(folded string) bool {
	return strings.Contains(folded, "ttl") || strings.Contains(folded, "expir")
}

var infiniteWrapper = regexp.MustCompile(`"\$number\w+"\s*:\s*"-?Infinity"`)

// convertDocument converts a row of MongoDB Extended JSON to plain JSON.
func (t *typedJSON) convertDocument(r *row) error {
	if t.format == "" && slices.ContainsFunc(r.cells, func(c cell) bool { return isWrapper(c.text) }) {
		t.format = MongoDB
	}
	if t.format == MongoDB {
		t.checkExpiry(r, expiresInMongoDB, "MongoDB expires a document only if a field with exactly that name has a $date")
	}
	for _, c := range r.cells {
		if t.m.Document && infiniteWrapper.Match(c.text) && !t.m.ignores(c.column) {
			t.m.warnings.add(r.line, InfinityRefusal(c.name))
		}
	}
	return t.convert(r, func(c *cell) bool { return bytes.Contains(c.text, []byte(`"$`)) }, appendExtended)
}

// checkExpiry refuses a value in the expiry column that the source database would have ignored under the given rule.
func (t *typedJSON) checkExpiry(r *row, expiresThere func(value []byte) bool, rule string) {
	c, _ := r.take(t.m.expires) // a repeated column is reported during mapping
	if c == nil {
		return
	}
	c.used = false
	if kind, _ := soleChild(c.text); r.isNull(c) || kind == "NULL" {
		return
	}
	if c.name != t.m.expires.name || !expiresThere(c.text) {
		t.m.warnings.add(r.line, warn.AmbiguousExpiry.New(rule+", but this record would expire in Arion"))
	}
}

func expiresInDynamoDB(value []byte) bool {
	kind, number := soleChild(value)
	// a malformed number is reported during conversion
	seconds, _ := strconv.ParseFloat(strings.Trim(string(number), `"`), 64)
	const milliseconds = 1e12
	return kind == "N" && (seconds <= 0 || seconds > float64(time.Now().AddDate(-5, 0, 0).Unix()) && seconds < milliseconds)
}

func expiresInMongoDB(value []byte) bool {
	kind, _ := soleChild(value)
	return kind == "$date"
}

// convert replaces the text of some of the row's cells with plain JSON. The first callback selects the cells,
// and the second callback converts the text of one cell.
func (t *typedJSON) convert(r *row, applies func(*cell) bool, appendPlain func(dst, value []byte) (out []byte, binary bool, err error)) (err error) {
	if len(r.text) > maxTypedRow {
		return errTypedRowSize
	}
	t.plain = t.plain[:0]
	for i := range r.cells {
		c, from := &r.cells[i], len(t.plain)
		if !applies(c) || t.m.ignores(c.column) {
			continue
		}
		if t.plain, c.binary, err = appendPlain(t.plain, c.text); err != nil {
			return fmt.Errorf("%.60s: %w", c.name, plainJSONError(err))
		}
		c.text = t.plain[from:]
	}
	return nil
}

// errIon rejects Amazon Ion, DynamoDB's other export format.
var errIon = errors.New("the file is in Amazon Ion format; export the table again as DynamoDB JSON")
