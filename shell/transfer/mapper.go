package transfer

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/textfile"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cells"
	"github.com/arionkv/arion/shell/warn"
)

// mapper converts rows to records. This file contains the parts that all data models share.
type mapper struct {
	Options
	format   Format
	warnings Findings
	// delimiter separates the cells of a CSV file. It is 0 for other formats.
	delimiter byte
	// rawBytes is true if the rows are not checked for invalid UTF-8.
	rawBytes bool
	// See Report.
	ownKeys, wholeExport bool
	// keylessAllowed permits one row whose key cells are both empty. Early releases exported the record with
	// empty keys in that form.
	keylessAllowed bool
	generated      int64  // number of keys generated so far
	scratch        []byte // holds a document while it is built

	// The columns with a special role. Each is nil if it does not apply to the data model or the options.
	key, sortKey, value, set, expires, ttl *wanted
	permanent, hashExpires, fieldExpires   *wanted
	ignore, textColumns                    []*wanted

	needed []*wanted // columns that a header must contain
	given  []*wanted // columns that the user named in flags
}

func newMapper(o Options, f Format) *mapper {
	m := &mapper{Options: o, format: f, rawBytes: strings.EqualFold(o.Encoding, textfile.Raw)}
	m.Header = o.Header || o.HeaderLine > 0
	m.ItemTimes = cmp.Or(o.ItemTimes, &ItemTimes{})
	for _, name := range o.Ignore {
		m.ignore = append(m.ignore, m.wantField(name, "--ignore_columns"))
	}
	for _, name := range o.Text {
		m.textColumns = append(m.textColumns, m.wantField(name, "--text_columns"))
	}
	if o.Model == setting.ModelRecords {
		m.key = m.wantKey(o.HashKey, m.UsualKey(), "--hash_key_column")
	} else {
		m.key = m.wantKey(o.HashKey, m.UsualKey(), "--key_column")
	}
	if o.hasKeyColumn() {
		m.needed = append(m.needed, m.key)
	}
	for _, name := range o.Types.names {
		m.wantField(name, "--types")
	}
	if o.Model == setting.ModelRecords && !o.Spread {
		m.sortKey = m.wantKey(o.SortKey, "sort_key", "--sort_key_column")
		m.sortKey.setKeyTypes(o.SortKeyTypes)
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
	if o.Model == setting.ModelRecords {
		mark := func(name string) *wanted { return m.want("", m.exportColumnName(name), "") }
		m.permanent = mark(cells.PermanentColumn)
		m.hashExpires, m.fieldExpires = mark(cells.HashExpiresColumn), mark(cells.FieldExpiresColumn)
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

// wantField is like want, for a flag that applies only to whole columns.
func (m *mapper) wantField(name, flag string) *wanted {
	w := &wanted{column: newColumn(name), flag: flag, topLevel: true}
	m.given = append(m.given, w)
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
	if len(m.ignore) > 0 {
		r.cells = slices.DeleteFunc(r.cells, func(c cell) bool { return m.ignores(c.column) })
	}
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
	key, err := r.bytes(c)
	if r.json || !m.named() {
		return key, err
	}
	if len(bytes.TrimSpace(key)) < len(key) {
		m.warnings.add(r.line, warn.DoubtfulRow.New("a key begins or ends with white space, which is stored"))
	}
	if c != nil && c.folded == m.key.folded {
		m.warnOfTotal(r, key)
	}
	return key, err
}

func (m *mapper) warnOfTotal(r *row, cell []byte) {
	if slices.ContainsFunc(totals, func(total []byte) bool { return bytes.EqualFold(total, cell) }) {
		m.warnings.add(r.line, warn.DoubtfulRow.New("the row looks like a total, but is stored like any other row"))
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
	out := m.scratch[:0]
	out = append(out, '{')
	for i := range r.cells {
		c := &r.cells[i]
		if c.used = true; m.skipsEmpty(r, c) {
			continue
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		var err error
		if out, err = m.appendField(out, r, c); err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, plainJSONError(err))
		}
	}
	out = append(out, '}')
	m.scratch = out
	return bytes.Clone(out), nil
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
		t, zoned, err := m.forDate(at, atText).readTime(unixTime, atText)
		if err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", at.name, err)
		}
		m.noteZone(at, zoned)
		if !t.IsZero() {
			t = t.Add(m.ExpiresAfter)
		}
		return t, nil
	}
	ttl := m.TTL
	if leftText != "" {
		var err error
		if ttl, err = m.ttlOf(leftText); err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", left.name, err)
		}
	}
	if ttl == 0 {
		return time.Time{}, nil
	}
	if m.Survey != nil { // identical rows must yield identical records
		return time.Unix(0, 0).Add(ttl), nil
	}
	return time.Now().Add(m.TTLOffset).Add(ttl), nil
}

// extraColumns lists the extra columns that scan output and rejects files contain in addition to the record. An
// import ignores them.
var extraColumns = map[string]bool{"partition": true, "error": true, "line": true}

// checkUnused reports the cells that the mapping has not used. In a JSON line with export's field names, an
// unused field is an error instead, because a misspelt expires would make the record permanent.
func (m *mapper) checkUnused(r *row, known string) error {
	for _, c := range r.cells {
		switch {
		case c.used || (c.entered && hasOneValue(c.text)) || (!m.named() && extraColumns[c.folded]):
		case r.json && !m.named():
			return fmt.Errorf("%.60s: there is no such field; the choices are %s, and --ignore_columns leaves others out", c.name, known)
		case !c.unused:
			c.unused = true
			m.warnings.add(0, m.unusedColumn(c.column))
		}
	}
	return nil
}

// unusedColumn returns a remark about a column that is not imported, or a refusal if it seems to hold the expiry.
func (m *mapper) unusedColumn(c *column) warn.Warning {
	expiryNames := []string{"ttl", "ttl_seconds", "expires", "expiry", "expires_at", "expire", "expiration"}
	if m.isExpiryOpen() && slices.Contains(expiryNames, c.folded) {
		return unusedExpiry(c.name)
	}
	return remark("the column %.60q is not imported", c.name)
}

// isExpiryOpen reports whether the records could expire, and no flag says how.
func (m *mapper) isExpiryOpen() bool {
	return m.Model != setting.ModelOrdered && m.ExpiresColumn+m.TTLColumn == "" && m.TTL == 0 && !m.NoTTL
}

func unusedExpiry(column string) warn.Warning {
	return warn.AmbiguousExpiry.Newf("the column %.60q would not make the records expire; pass it to --ttl_column if "+
		"it has durations or to --expires_column if it has times, or add --no_ttl", column)
}

// noteZone says in the summary that a column has a time without a time zone.
func (m *mapper) noteZone(c *cell, zoned bool) {
	if !zoned && m.Zone == nil && !c.zoneless {
		c.zoneless = true
		m.warnings.add(0, remark("the times in the column %.60q are read as UTC; --time_zone selects another zone", c.name))
	}
}
