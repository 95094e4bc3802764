package read

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// findEntries are read at once, and their records looked up together.
const findEntries = 128

// find answers a kv.Find. Its status is Invalid if there is no such index, and Unmet until it is
// built.
func (r *Reader) find(v View, q *kv.Find) (kv.Rows, error) {
	if !v.Slots.Holds(q.Slots) {
		return kv.Rows{}, kv.ErrForeign
	}
	switch x := v.Indexes.Find(q.Index); {
	case x == nil:
		return kv.Rows{Status: kv.Invalid}, nil
	case !x.Ready:
		return kv.Rows{Status: kv.Unmet}, nil
	}
	f := finding{Find: q, now: v.moment(), timer: r.timer(v.Time), out: newRows(&q.Want, false, v.Afford)}
	more, err := f.run(v.Engine)
	if f.out.count > 0 && metDisk(err) { // q.At has moved past these records, so a repetition would lose them
		more, err = true, nil
	}
	return f.out.answer(more, err)
}

// finding is a query of a secondary index in progress. Index entries come from an iterator and
// records from later lookups, so a record may have changed in between. Where is given both the
// indexed value and the current record.
type finding struct {
	*kv.Find
	now   moment
	timer timer
	out   *rows

	// entries and keys hold the indexed values and the stored keys of the chosen entries, in
	// parallel. They alias the iterator's page.
	entries [][]byte
	keys    [][]byte
}

// run walks the index from just after f.At. It keeps f.At at the last entry dealt with, so that the
// caller can continue from there if more is true.
func (f *finding) run(src Source) (more bool, err error) {
	lower := apply.AppendIndexEntry(nil, f.Index, f.Lower[:], nil)
	if len(f.At) > 0 {
		lower = append(apply.AppendIndexEntry(nil, f.Index, nil, f.At), 0)
	}
	// Stored keys begin with a slot, and are shorter than the end of all.
	upper := apply.AppendIndexEntry(nil, f.Index, f.Upper[:], bytes.Repeat([]byte{0xff}, engine.IndexedLen+1))
	it, err := src.NewIter(engine.IterOptions{Lower: lower, Upper: upper, ValuePrefix: 1, Label: "find"})
	if err != nil {
		return false, fmt.Errorf("find: %w", err)
	}
	defer it.Close()
	var page, records engine.Page
	examine := func(first int) (bool, error) { return f.examine(first, &records) }
	for {
		if err := it.Next(findEntries, pageBytes, &page); err != nil || page.Len() == 0 {
			return false, err
		}
		f.choose(&page)
		if more, err := lookUpInParts(src, f.keys, &records, examine); more || err != nil {
			return more, err
		}
		last, stored, _ := apply.CutIndexEntry(page.Key(page.Len() - 1))
		f.At = append(append(f.At[:0], last...), stored...)
		if f.timer.late() {
			return true, nil
		}
	}
}

// choose collects the entries of a page whose records are to be read. Entries are sorted by value
// and not by slot, so those of other slots, also ones left behind by a split, are skipped one by
// one.
func (f *finding) choose(page *engine.Page) {
	f.entries, f.keys = f.entries[:0], f.keys[:0]
	for i := range page.Len() {
		value, stored, ok := apply.CutIndexEntry(page.Key(i))
		if !ok || !f.Slots.Owns(stored) || f.Wants != nil && !f.Wants(value, stored) {
			continue
		}
		f.entries, f.keys = append(f.entries, value), append(f.keys, stored)
	}
}

// examine adds the records in p that match. They belong to the chosen entries from first on. When the result is
// full, f.At stays before the record that did not fit.
func (f *finding) examine(first int, p *engine.Page) (more bool, err error) {
	values := f.entries[first:]
	for i, stored := range f.keys[first : first+p.Len()] {
		if p.Found(i) {
			status, err := decodeLive(stored, p.Value(i), f.now, &f.out.rec)
			if err != nil {
				return false, err
			}
			if status == kv.OK && f.Where(values[i], stored, &f.out.rec) {
				if f.out.full() {
					return true, nil
				}
				f.out.add(stored[f.KeyFrom:])
			}
		}
		f.At = append(append(f.At[:0], values[i]...), stored...)
	}
	return false, nil
}
