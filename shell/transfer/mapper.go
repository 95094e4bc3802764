package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// mapper converts rows to records. This file contains the parts that all data models share.
type mapper struct {
	Options
	format   Format
	warnings warnings
	notices  warnings // see NoticesOf
	// semicolons is true if the delimiter is a semicolon, as is usual in locales where 1.234 means 1234.
	semicolons bool
	// decimalCommas is true once a cell with a decimal comma has been seen. doubtfulPoints lists the columns
	// with a number such as 1.234, where the point could be a thousands separator.
	decimalCommas  bool
	doubtfulPoints []*column
	maybeCodes     []*column // see noteCodes
	// keylessAllowed permits one row whose key cells are both empty. Early releases exported the record with
	// empty keys in that form.
	keylessAllowed bool
	revision       int   // see OldestEqualCount
	generated      int64 // number of keys generated so far

	// The columns with a special role. Each is nil if it does not apply to the data model or the options.
	key, sortKey, value, set, expires, ttl *wanted
	ignore, textColumns                    []*wanted

	needed []*wanted // columns that a header must contain
	given  []*wanted // columns that the user named in flags
}

func newMapper(o Options, f Format) *mapper {
	m := &mapper{Options: o, format: f}
	m.Header = o.Header || o.HeaderLine > 0
	m.ItemTimes = cmp.Or(o.ItemTimes, &ItemTimes{})
	for _, name := range o.Ignore {
		m.ignore = append(m.ignore, m.want(name, "", "--ignore_columns"))
	}
	for _, name := range o.Text {
		m.textColumns = append(m.textColumns, m.want(name, "", "--text_columns"))
	}
	if o.Model == setting.ModelRecords {
		m.key = m.wantKey(o.HashKey, m.UsualKey(), "--hash_key_column")
	} else {
		m.key = m.wantKey(o.HashKey, m.UsualKey(), "--key_column")
	}
	if o.KeyPrefix == "" {
		m.needed = append(m.needed, m.key)
	}
	for _, name := range o.Types.names {
		m.want(name, "", "--types")
	}
	if o.Model == setting.ModelRecords && !o.Spread {
		m.sortKey = m.wantKey(o.SortKey, "sort_key", "--sort_key_column")
	}
	if !m.takesAll() {
		m.value = m.want(o.Value, "value", "--value_column")
		m.needed = append(m.needed, m.value)
	}
	set := m.exportColumnName("set")
	expires, ttl := m.exportColumnName("expires"), m.exportColumnName("ttl_seconds")
	if o.Model == setting.ModelBins && !f.isJSON() { // export never writes bins as CSV, so its column names do not apply
		if expires, ttl = "", ""; o.Set != "" {
			set = ""
		}
	}
	if o.Model == setting.ModelBins {
		m.set = m.want(o.SetColumn, set, "--set_column")
	}
	if o.Model != setting.ModelOrdered {
		m.expires = m.want(o.ExpiresColumn, expires, "--expires_column")
		m.ttl = m.want(o.TTLColumn, ttl, "--ttl_column")
	}
	return m
}

// want returns a description of a column to look for in the rows. Its parameters are the column name that the
// user gave, a default name to use if the user's name is empty, and the flag that supplied the user's name. The
// result is nil if both names are empty.
func (m *mapper) want(name, usual, flag string) *wanted {
	if name+usual == "" {
		return nil
	}
	w := &wanted{column: newColumn(cmp.Or(name, usual)), flag: flag}
	if name != "" {
		m.given = append(m.given, w)
	}
	return w
}

// exportColumnName takes the name of a column that the export command writes. It returns that name if the file
// may be an export, and "" if the user's flags specify the columns. In the second case, a column with a name
// such as "expires" is ordinary data.
func (m *mapper) exportColumnName(name string) string {
	if m.named() {
		return ""
	}
	return name
}

// takesAll reports whether every column is stored under its own name.
func (m *mapper) takesAll() bool { return m.Spread || m.Document || m.Model == setting.ModelBins }

// records converts a row to one or more records and appends them to out.
func (m *mapper) records(out []Record, r *row) (_ []Record, err error) {
	m.dropIgnored(r)
	if err := m.markBase64(r); err != nil {
		return nil, err
	}
	if m.Model == setting.ModelRecords {
		return m.plainRecords(out, r)
	}
	var record Record
	if m.Model == setting.ModelBins {
		record, err = m.binRecord(r)
	} else {
		record, err = m.orderedRecord(r)
	}
	return append(out, record), err
}

func (m *mapper) dropIgnored(r *row) {
	r.cells = slices.DeleteFunc(r.cells, func(c cell) bool { return m.ignores(c.column) })
}

func (m *mapper) ignores(c *column) (ignored bool) {
	for _, w := range m.ignore {
		ignored = w.matches(c) || ignored
	}
	return ignored
}

func (w *wanted) matches(c *column) bool {
	if w == nil || w.folded != c.folded {
		return false
	}
	w.seen = true
	return true
}

// keyOf returns the content of the key cell c, which may be nil.
func (m *mapper) keyOf(r *row, c *cell) ([]byte, error) {
	if c != nil && c.null {
		return nil, fmt.Errorf("%s: a key cannot be NULL", c.name)
	}
	if c != nil && r.json && !isCompoundID(c) && (c.text[0] == 'n' || c.text[0] == '[' || c.text[0] == '{' && (!byteColumns[c.folded] || !isBytesObject(c.text))) {
		return nil, fmt.Errorf("%s: a key must be a string or a number%s", c.name, adviceOnPath(c))
	}
	if c != nil && r.json && isCompoundID(c) {
		m.spreadSince(countsNewestChanges)
	}
	key, err := r.bytes(c)
	if r.json || !m.named() {
		return key, err
	}
	if len(bytes.TrimSpace(key)) < len(key) {
		m.warnings.add(r.line, warn.KeyWhitespace.With())
	}
	if c != nil && c.folded == m.key.folded {
		m.warnOfTotal(r, key)
	}
	return key, err
}

func (m *mapper) warnOfTotal(r *row, cell []byte) {
	if slices.ContainsFunc(totals, func(total []byte) bool { return bytes.EqualFold(total, cell) }) {
		m.warnings.add(r.line, warn.TotalRow.With())
	}
}

// totals lists the words that spreadsheets put in the first cell of a totals row.
var totals = bytes.Split([]byte("total,totals,subtotal,grand total,sum"), []byte(","))

// valueOf returns the record's value: the content of the value column or, with Options.Document, the whole
// row as JSON.
func (m *mapper) valueOf(r *row) ([]byte, error) {
	if m.Document {
		return m.document(r)
	}
	c, err := r.need(m.value)
	if err != nil {
		return nil, err
	}
	if c.null || m.skipsEmpty(r, c) {
		return nil, errAllSkipped
	}
	if r.isNull(c) {
		return nil, fmt.Errorf("%s: it is null; --skip_empty leaves such rows out", c.name)
	}
	return r.bytes(c)
}

// document returns a row as a JSON object.
func (m *mapper) document(r *row) ([]byte, error) {
	if len(r.text) > maxCell {
		return nil, errCellSize
	}
	out := []byte{'{'}
	for i := range r.cells {
		c := &r.cells[i]
		if c.used = true; m.skipsEmpty(r, c) {
			continue
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		var nameErr, err error
		out, nameErr = jsontext.AppendQuote(out, c.name)
		out, err = m.appendField(append(out, ':'), r, c)
		if err := errors.Join(nameErr, err); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, plainJSONError(err))
		}
	}
	return append(out, '}'), nil
}

// expiryOf returns a row's expiry time, taken from its expiry column or else from its TTL. A TTL is measured
// from the time when the row is read.
func (m *mapper) expiryOf(r *row) (time.Time, error) {
	at, atErr := r.take(m.expires)
	left, leftErr := r.take(m.ttl)
	atText, atTextErr := r.word(at)
	leftText, leftTextErr := r.word(left)
	if err := cmp.Or(atErr, leftErr, atTextErr, leftTextErr); err != nil {
		return time.Time{}, err
	}
	if atText != "" {
		t, zoned, err := m.readTime(unixTime, atText)
		if err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", at.name, err)
		}
		if !zoned && m.Zone == nil {
			m.warnings.add(r.line, warn.NoExpiryZone.With())
		}
		return t, nil
	}
	ttl := m.TTL
	if leftText != "" {
		var err error
		if ttl, err = m.ttlOf(r, leftText); err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", left.name, err)
		}
	}
	if ttl == 0 {
		return time.Time{}, nil
	}
	return time.Now().Add(m.TTLOffset).Add(ttl), nil
}

// remarks lists the extra columns that scan output and rejects files contain in addition to the record. An
// import ignores them.
var remarks = map[string]bool{"partition": true, "error": true, "line": true}

// checkUnused warns about cells that the mapping has not used. In a JSON line with export's field names, an
// unused field is an error instead, because a misspelt expires would make the record permanent.
func (m *mapper) checkUnused(r *row, known string) error {
	for _, c := range r.cells {
		switch {
		case c.used || c.entered && hasOneValue(c.text) || !m.named() && remarks[c.folded]:
		case r.json && !m.named():
			return fmt.Errorf("%.60s: there is no such field; the choices are %s, and --ignore_columns leaves others out", c.name, known)
		case !c.unused:
			c.unused = true
			m.warnings.add(0, warn.ColumnNotImported.With(c.name).WithAdvice(m.adviceOn(c.folded)))
		}
	}
	return nil
}

func (m *mapper) adviceOn(column string) string {
	switch {
	case m.Model == setting.ModelOrdered:
	case column == "ttl" || column == "ttl_seconds":
		return "--ttl_column makes it the time to live, and --expires_column the expiry time"
	case slices.Contains([]string{"expires", "expiry", "expires_at", "expire", "expiration"}, column):
		return "--expires_column makes it the expiry time"
	}
	return "--ignore_columns omits it without this warning"
}
