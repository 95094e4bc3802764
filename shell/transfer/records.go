package transfer

import (
	"errors"
	"fmt"
)

// errNoKey is the error for a row in which both keys are empty. An empty hash key with a non-empty sort key
// is allowed.
var errNoKey error = missingKeyError{errors.New("it has no hash key")}

// plainRecords converts a row to records for a table with the records model.
func (m *mapper) plainRecords(out []Record, r *row) ([]Record, error) {
	record, err := m.keysOf(r)
	if err != nil {
		return nil, err
	}
	if record.Expires, err = m.expiryOf(r); err != nil {
		return nil, err
	}
	if err := m.readMarks(r, &record); err != nil {
		return nil, err
	}
	if m.Spread {
		return m.spread(out, r, record)
	}
	if record.Value, err = m.valueOf(r); err != nil {
		return nil, err
	}
	return append(out, record), m.checkUnused(r, "hash_key, sort_key, value, expires and ttl_seconds")
}

// keysOf returns a record with the row's hash key and sort key. Both keys may be empty only in the forms that
// export writes: a CSV cell with the text hex:, a single row below export's header, or JSON with export's
// field names.
func (m *mapper) keysOf(r *row) (record Record, err error) {
	var blank bool
	if record.HashKey, blank, err = m.readKey(r, m.key); err != nil {
		return record, err
	}
	if m.SortKey != "" || (m.sortKey != nil && r.find(m.sortKey.folded) != nil) {
		if record.SortKey, _, err = m.readKey(r, m.sortKey); err != nil {
			return record, err
		}
	}
	if len(record.HashKey)+len(record.SortKey) == 0 && (blank || r.json && m.named()) {
		if !m.keylessAllowed {
			return record, errNoKey
		}
		m.keylessAllowed = false
	}
	return record, nil
}

// spread creates one record for each cell other than the hash key and the expiry.
func (m *mapper) spread(out []Record, r *row, record Record) (_ []Record, err error) {
	before, skipped := len(out), false
	for i := range r.cells {
		c := &r.cells[i]
		if c.used {
			continue
		}
		if c.null || m.skipsEmpty(r, c) {
			skipped = true
			continue
		}
		if m.skipsNull(r, c) {
			continue
		}
		record.SortKey = []byte(c.name)
		if record.Value, err = r.bytes(c); err != nil {
			return nil, err
		}
		out = append(out, record)
	}
	if len(out) == before && skipped {
		return nil, errAllSkipped
	}
	if len(out) == before {
		return nil, fmt.Errorf("it has nothing to store besides its %s", m.key.name)
	}
	return out, nil
}

// skipsNull reports whether c is null, which cannot be stored, and says so in the summary.
func (m *mapper) skipsNull(r *row, c *cell) bool {
	if !r.isNull(c) {
		return false
	}
	m.warnings.add(r.line, nullField)
	return true
}

var nullField = remark("a field is null and is not stored")
