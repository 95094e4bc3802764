package transfer

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/setting"
)

// A key comes from one column, is joined from several, or is generated.

// wantKey is want for a flag that may name several columns, as in "city,day".
func (m *mapper) wantKey(name, usual, flag string) *wanted {
	w := m.want(name, usual, flag)
	if strings.Contains(name, ",") && m.Model != setting.ModelBins {
		for part := range strings.SplitSeq(name, ",") {
			w.parts = append(w.parts, &wanted{column: newColumn(trimName(part)), flag: flag})
		}
	}
	return w
}

// readKey returns a key of the row, and whether its cells are empty in the file.
func (m *mapper) readKey(r *row, w *wanted) (key []byte, blank bool, err error) {
	switch {
	case w == m.key && m.KeyPrefix != "":
		return m.generateKey(r)
	case len(w.parts) > 0 && r.cellNamed(w.folded) == nil: // the name of a column may have a comma
		return m.joinKey(r, w)
	}
	c, err := r.need(w)
	if err != nil {
		return nil, false, m.faultOf(w, err)
	}
	key, err = m.keyOf(r, c)
	return key, len(c.text) == 0, m.faultOf(w, err)
}

// missingKeyError marks the error of a row or a file that has no usable hash key.
type missingKeyError struct{ error }

// LacksKey reports whether a row or a file has failed because it has no usable hash key.
func LacksKey(err error) bool { return errors.As(err, new(missingKeyError)) }

// faultOf marks an error about a column, if that column holds the hash key.
func (m *mapper) faultOf(w *wanted, err error) error {
	if err == nil || w != m.key {
		return err
	}
	return missingKeyError{err}
}

var keyEscapes = strings.NewReplacer(`\`, `\\`, ":", `\:`)

// joinKey joins cells with colons. Colons in all but the last are escaped, so that different cells give different keys.
func (m *mapper) joinKey(r *row, w *wanted) (key []byte, blank bool, err error) {
	w.seen = true // each row names a part that it lacks
	m.warnOfTotal(r, r.firstText())
	parts := make([][]byte, len(w.parts))
	for i, column := range w.parts {
		if parts[i], _, err = m.readKey(r, column); err != nil {
			return nil, false, err
		}
		if i < len(parts)-1 && bytes.ContainsAny(parts[i], `\:`) {
			parts[i] = []byte(keyEscapes.Replace(string(parts[i])))
			m.warnings.add(r.line, fmt.Sprintf(`in the joined key, each : and \ of the column %.60q gets a \ before it`,
				column.name))
		}
	}
	if !slices.ContainsFunc(parts, func(part []byte) bool { return len(part) > 0 }) {
		return nil, true, nil
	}
	return bytes.Join(parts, []byte(":")), false, nil
}

// generateKey numbers the rows. Lines would not do, since an array of JSON may stand on one.
func (m *mapper) generateKey(r *row) (key []byte, blank bool, err error) {
	m.generated++
	if len(r.cells) == 0 {
		return nil, false, errors.New("it has no fields")
	}
	m.warnOfTotal(r, r.firstText())
	return fmt.Appendf(nil, "%s-%09d", m.KeyPrefix, m.generated), false, nil
}

// KeyPrefixLen gives 64 bits, so that the files of one table do not share a prefix by chance.
const KeyPrefixLen = 16

// addSheetToPrefix keeps the generated keys of a workbook's sheets apart. The default sheet has the prefix of the
// file, whether or not a flag names it.
func (m *mapper) addSheetToPrefix(sheet Sheet) {
	name, isDefault := sheet.Name()
	if m.KeyPrefix == "" || isDefault {
		return
	}
	sum := sha256.Sum256([]byte(m.KeyPrefix + "\x00" + name))
	m.KeyPrefix = hex.EncodeToString(sum[:])[:KeyPrefixLen]
	m.countedSince(countsSettledHeaders)
}

// soleWrapper returns an error if the only document of a file has an array of objects. Since it needs no key,
// it would become a single record, whereas those objects are probably meant.
func (r *jsonRows) soleWrapper() error {
	m := r.typed.m
	at := slices.IndexFunc(r.row.cells, func(c cell) bool { return isArrayOfObjects(c.text) })
	if m.generated > 0 || r.array > 0 || at < 0 || !errors.Is(r.skipToDocument(), io.EOF) {
		return nil
	}
	return wrapperError("key", r.row.cells[at].name)
}
