package duplicate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/record"
)

// In the change feed, the changes to a large hash key can appear many pages after their transaction's mark;
// see deferred.Rule.Owed. The sender therefore repeats the mark: as txn.Partly where the deferred rule
// starts, and in its original form where the rule ends. A large write outside a transaction is also atomic,
// so it is given the marks of a synthetic transaction.

// unfinished describes a deferred rule whose start has been sent to the other cluster, but whose end has not.
// The number of rules per shard is bounded.
type unfinished struct {
	Hash, Version uint64 // hash of the rule's hash key, and version of the rule
	Mark          feed.Txn
}

// A markWriter collects the transaction marks to send with a page.
type markWriter struct {
	feed.Writer
	unfinished []unfinished
}

// marksOf returns the transaction marks for a page, and the deferred rules that are still unfinished at the end of
// the page. It returns only rules in the given slots. The before parameter lists the rules that were unfinished at
// the start of the page. The ahead parameter is the first batch after the page, or nil. That batch is needed
// because a rule that starts in it may belong to the page's last mark.
func marksOf(page, ahead []byte, before []unfinished, own key.Slots) (marks []byte, after []unfinished, err error) {
	w := markWriter{unfinished: slices.Clone(before)}
	w.Reset(0)
	err = feed.EachBatch(page, func(_ uint64, batch []byte) error {
		if err := feed.Marks(batch, w.add); err != nil {
			return err
		}
		return w.takeNote(batch)
	})
	after = slices.DeleteFunc(slices.Clone(w.unfinished), func(u unfinished) bool { return !own.Has(key.SlotOf(u.Hash)) })
	if _, begins := feed.NoteOf(ahead); begins && err == nil {
		err = w.takeNote(ahead)
	}
	return w.Bytes(), after, err
}

func (w *markWriter) add(stored []byte, mark feed.Txn) error {
	w.Mark(stored, mark)
	return nil
}

func (w *markWriter) takeNote(batch []byte) error {
	encoded, begins := feed.NoteOf(batch)
	if encoded == nil {
		return nil
	}
	rule, _, err := deferred.CutRule(encoded)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", feed.ErrMalformed, err)
	case begins:
		return w.begin(&rule, batch)
	}
	w.end(&rule)
	return nil
}

// begin handles the start of a deferred rule in the change feed. It finds the rule's transaction by looking for
// a transaction mark for the same hash key in the given feed batch. If the batch has no such mark, begin creates
// a synthetic transaction for the rule.
func (w *markWriter) begin(rule *deferred.Rule, batch []byte) error {
	u := unfinished{Hash: key.Hash(rule.HashKey(), nil), Version: rule.Version}
	err := feed.Marks(batch, func(stored []byte, mark feed.Txn) error {
		if mark.Step == feed.RolledForward && bytes.Equal(stored, rule.Prefix()) {
			u.Mark = mark
		}
		return nil
	})
	if u.Mark.ID == 0 {
		id := xxhash.Sum64(binary.BigEndian.AppendUint64(bytes.Clone(rule.Lower), rule.Version))
		u.Mark = feed.Txn{ID: id, Step: feed.RolledForward, Deadline: record.SecondsAt(feed.Stamp(batch))}
		w.Mark(rule.Prefix(), feed.Txn{ID: id, Step: feed.Committed, Deadline: u.Mark.Deadline, Records: 1})
	}
	w.unfinished = append(w.unfinished, u)
	w.Mark(rule.Prefix(), txn.Partly(u.Mark))
	return err
}

// end handles the end of a deferred rule. It marks the hash key as complete, unless the same transaction has
// another unfinished rule on that key.
func (w *markWriter) end(rule *deferred.Rule) {
	hash := key.Hash(rule.HashKey(), nil)
	i := slices.IndexFunc(w.unfinished, func(u unfinished) bool { return u.Hash == hash && u.Version == rule.Version })
	if i < 0 { // the rule started before marks were being sent
		return
	}
	mark := w.unfinished[i].Mark
	w.unfinished = slices.Delete(w.unfinished, i, i+1)
	if !slices.ContainsFunc(w.unfinished, func(u unfinished) bool { return u.Hash == hash && u.Mark.ID == mark.ID }) {
		w.Mark(rule.Prefix(), mark)
	}
}
