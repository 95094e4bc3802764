package feed

import (
	"bytes"
	"encoding/binary"
)

// A note is a feed item that records the start or the end of a rule, which changes many records of a hash key
// at once; see package replica/deferred. The changes to the individual records follow in later batches. The
// note is therefore only needed by a restore to a time in between, and by the sender of a duplication. Shards
// write notes from release level 4 onwards, and never send them to consumers.
//
// A note is the first item of its batch. It holds the encoded rule in place of a key.
const (
	ruleBegins Kind = 7
	ruleEnds   Kind = 8
)

func (k Kind) isNote() bool { return k == ruleBegins || k == ruleEnds }

// Note adds a note. The batch must still be empty.
func (w *Writer) Note(rule []byte, begins bool) {
	if begins {
		w.change(ruleBegins, rule, false)
	} else {
		w.change(ruleEnds, rule, false)
	}
}

// NoteOf returns the rule in a batch's note, or nil if the batch has no note.
func NoteOf(batch []byte) (rule []byte, begins bool) {
	rule, _ = cutNote(batch)
	return rule, rule != nil && Kind(batch[stampLen]&kindMask) == ruleBegins
}

func cutNote(batch []byte) (rule, rest []byte) {
	if len(batch) > stampLen && Kind(batch[stampLen]&kindMask).isNote() {
		rule, rest, _ = cut(batch[stampLen+1:])
	}
	return rule, rest
}

// WithoutNote returns a batch without its note. It returns batch itself if there is no note, and nil if
// nothing else remains.
func WithoutNote(batch []byte) []byte {
	switch rule, rest := cutNote(batch); {
	case rule == nil:
		return batch
	case len(rest) == 0:
		return nil
	default:
		return append(batch[:stampLen:stampLen], rest...)
	}
}

// Localised prepares a batch for consumers that do not resolve conflicts between changes. It sets Origin.Table
// to 0 in local changes that have an Origin, and leaves a batch without such changes unchanged. Errors wrap
// ErrMalformed.
//
// A local change has an Origin if it results from a deferred rule (see package replica/deferred), because the
// change must carry the rule's timestamp. Localised recognises such a change by two properties: its Origin names
// the given table, and its Origin's version is no higher than the version argument, which is the batch's own
// version.
func Localised(batch []byte, table, version uint64) ([]byte, error) {
	if !bytes.Contains(batch, binary.BigEndian.AppendUint64(make([]byte, 0, 8), table)) {
		return batch, nil
	}
	return FilterBatch(batch, func(c *Change) bool {
		if c.Origin.Table == table && c.Origin.Version <= version {
			c.Origin.Table = 0
		}
		return true
	})
}
