package transfer

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// A key comes from one column, is joined from several, is generated, or is constant.

// wantKey is like mapper.want, but for a flag that names a key column. Such a flag may list several columns, as
// in "city,day".
func (m *mapper) wantKey(name, usual, flag string) *wanted {
	w := m.want(name, usual, flag)
	if strings.Contains(name, ",") && m.Model != setting.ModelBins {
		for part := range strings.SplitSeq(name, ",") {
			w.parts = append(w.parts, &wanted{column: newColumn(trimName(part)), flag: flag})
		}
	}
	return w
}

// readKey returns the key that row r has in column w. The boolean is true if the key's cells are empty in the
// file.
func (m *mapper) readKey(r *row, w *wanted) (key []byte, blank bool, err error) {
	switch {
	case w == m.key && m.KeyPrefix != "":
		return m.generateKey(r)
	case w == m.key && m.ConstantKey != "":
		m.warnOfTotal(r, r.firstText())
		return []byte(m.ConstantKey), false, nil
	case len(w.parts) > 0 && r.find(w.folded) == nil: // prefer a single column whose name contains the comma
		return m.joinKey(r, w)
	}
	c, err := r.need(w)
	if err != nil {
		return nil, false, m.faultOf(w, err)
	}
	key, err = m.keyOf(r, c)
	if err == nil && w.keyType != "" {
		key, err = m.sortableKey(c, key, w.keyType)
	}
	if err != nil && cmp.Or(w.keyType, keyText) != keyText {
		m.warnings.add(r.line, warn.SortKeyOrder.Newf("a cell of the column %.60q is no sort key of the type %s, "+
			"and its row would be rejected; correct the cell, or give its column the type text in --sort_key_type",
			c.name, w.keyType))
	}
	return key, len(c.text) == 0 && !c.explicit, m.faultOf(w, err)
}

// The values of --sort_key_type.
const (
	keyText = "text"
	keyInt  = "int"
	keyTime = "time"
)

func (o *Options) checkSortKeyTypes() error {
	for _, keyType := range o.SortKeyTypes {
		if !slices.Contains([]string{keyText, keyInt, keyTime}, keyType) {
			return fmt.Errorf("--sort_key_type has %q; give text, int or time", keyType)
		}
	}
	if n := len(o.SortKeyTypes); n > 0 && (o.Spread || n != strings.Count(o.SortKey, ",")+1) {
		return errors.New("--sort_key_type needs one type for each column of the sort key")
	}
	return nil
}

func (w *wanted) setKeyTypes(types []string) {
	if len(types) == 1 {
		w.keyType = types[0]
	}
	for i, part := range w.parts[:min(len(w.parts), len(types))] {
		part.keyType = types[i]
	}
}

// sortableKey converts a cell to the text that the client libraries use for a sort key of the given type.
func (m *mapper) sortableKey(c *cell, key []byte, keyType string) ([]byte, error) {
	text := string(bytes.TrimSpace(key))
	switch keyType {
	case keyInt:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %.60q is not a whole number of 64 bits", c.name, text)
		}
		return []byte(typed.IntKey(n)), nil
	case keyTime:
		t, zoned, err := m.forDate(c, text).readExactTime(text)
		if err == nil && (t.IsZero() || t.After(lastSortableTime)) {
			err = errNoTime(text)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		m.noteZone(c, zoned)
		return []byte(typed.TimeKey(t)), nil
	}
	return key, nil
}

// missingKeyError wraps the error for a row or file that has no usable hash key.
type missingKeyError struct{ error }

func (e missingKeyError) Unwrap() error { return e.error }

// LacksKey reports whether err means that a row or file has no usable hash key.
func LacksKey(err error) bool { return errors.As(err, new(missingKeyError)) }

// faultOf wraps err in a missingKeyError if w is the hash key column. Otherwise it returns err unchanged.
func (m *mapper) faultOf(w *wanted, err error) error {
	if err == nil || w != m.key {
		return err
	}
	return missingKeyError{err}
}

var keyEscapes = strings.NewReplacer(`\`, `\\`, ":", `\:`)

var keyEscaped = remark(`in the joined key, each : and \ before the last column is escaped with a \`)

// cutKeyPart returns the first part of a joined key without its escapes, and the remaining parts.
func cutKeyPart(key []byte) (part, rest []byte) {
	for i := 0; i < len(key); i++ {
		if key[i] == ':' {
			return part, key[i+1:]
		}
		if key[i] == '\\' && i+1 < len(key) {
			i++
		}
		part = append(part, key[i])
	}
	return part, nil
}

// joinKey builds a key by joining several cells with colons. Colons and backslashes are escaped in all cells
// but the last, so that different cells always give different keys.
func (m *mapper) joinKey(r *row, w *wanted) (key []byte, blank bool, err error) {
	w.seen = true // a missing part is reported for each row instead
	m.warnOfTotal(r, r.firstText())
	parts := make([][]byte, len(w.parts))
	for i, column := range w.parts {
		if parts[i], _, err = m.readKey(r, column); err != nil {
			return nil, false, err
		}
		if i < len(parts)-1 && bytes.ContainsAny(parts[i], `\:`) {
			parts[i] = []byte(keyEscapes.Replace(string(parts[i])))
			m.warnings.add(r.line, keyEscaped)
		}
	}
	if !slices.ContainsFunc(parts, func(part []byte) bool { return len(part) > 0 }) {
		return nil, true, nil
	}
	return bytes.Join(parts, []byte(":")), false, nil
}

// generateKey generates a key from KeyPrefix and the row's sequence number. Line numbers would not be unique,
// because a whole JSON array can be on one line.
func (m *mapper) generateKey(r *row) (key []byte, blank bool, err error) {
	m.generated++
	if len(r.cells) == 0 {
		return nil, false, errors.New("it has no fields")
	}
	m.warnOfTotal(r, r.firstText())
	return fmt.Appendf(nil, "%s-%09d", m.KeyPrefix, m.generated), false, nil
}

// KeyPrefixLen is the number of hex digits in the prefix of generated keys. With 64 bits, two files imported
// into one table are very unlikely to share a prefix.
const KeyPrefixLen = 16

// addSheetToPrefix mixes the sheet's name into the key prefix, so that the sheets of a workbook get different
// generated keys. The default sheet keeps the file's prefix, even if a flag names it explicitly.
func (m *mapper) addSheetToPrefix(sheet Sheet) {
	name, isDefault := sheet.Name()
	if m.KeyPrefix == "" || isDefault {
		return
	}
	sum := sha256.Sum256([]byte(m.KeyPrefix + "\x00" + name))
	m.KeyPrefix = hex.EncodeToString(sum[:])[:KeyPrefixLen]
}

// soleWrapper returns an error if the file's only document contains an array of objects. With generated keys,
// the whole document would be imported as a single record, but the user probably wants one record per object.
func (r *jsonRows) soleWrapper() error {
	m := r.typed.m
	at := slices.IndexFunc(r.row.cells, func(c cell) bool { return isArrayOfObjects(c.text) })
	if m.generated > 0 || r.array > 0 || at < 0 || !errors.Is(r.skipToDocument(), io.EOF) {
		return nil
	}
	return wrapperError{"key", r.row.cells[at].name}
}
