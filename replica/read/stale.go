package read

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// An index entry is stale if the snapshot that contains it has no row with that entry. Apply writes a row and its
// entries in one batch, so concurrent writes cause no stale entries. The entries of an expired or wiped record are not
// stale either, since they are deleted with its row.

// expiryMarginSec excludes the entries that are about to expire. Compactions drop an expired row and its entries at
// different times, even under a snapshot.
const expiryMarginSec = 60

// planStaleEntries makes the walk count the stale entries of the query's index in the home shard.
func (s *selection) planStaleEntries() error {
	w := s.walk
	st, err := apply.Load(w.home.src, s.view.Slots)
	if err != nil {
		return err
	}
	w.selectsEntry = func(c *candidate) (bool, error) { return s.isStale(c, st.Deferred) }
	e := &entries{headLen: engine.FieldEntryHeadLen, recordAt: fieldindex.RecordAt}
	e.wants = func(c *candidate) bool { return !w.conceals || !w.hides(c) }
	w.source = e
	options := w.home.entryOptions(w.reverse)
	options.GoneAtMS = record.StartMS(max(s.view.NowSec, st.ClockSec()) + expiryMarginSec)
	for _, stream := range s.query.Streams {
		e.add(&w.home, options, engineSpans(s.query.Used.ID(), stream.Spans), stream.Skip, unfetched)
	}
	return nil
}

func (s *selection) isStale(c *candidate, rules *deferred.Rules) (bool, error) {
	if c.state == rejected { // the row is missing, or a deferred rule hides it
		return !slices.ContainsFunc(rules.Near(c.stored), func(r deferred.Rule) bool {
			return r.Removes && r.Has(c.stored)
		}), nil
	}
	_, value, err := record.Decode(c.row)
	if err != nil {
		return false, fmt.Errorf("record %x: %w: %w", c.stored, engine.ErrCorruption, err)
	}
	c.shard.work.Filtered += s.walk.passes * len(value)
	for position := range fieldindex.Positions(c.shard.index.FieldsFor(c.stored), c.stored, value) {
		if bytes.Equal(position, c.position) {
			return false, nil
		}
	}
	return true, nil
}

// examineEntry is examine for a plan that has a selectsEntry.
func (w *walk) examineEntry(c *candidate) error {
	w.examined++
	selected, err := w.selectsEntry(c)
	if selected {
		w.take(c)
	}
	return err
}
