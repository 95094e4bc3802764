package read

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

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
	w := r.newWalk(&v)
	defer w.release()
	w.home.slots = q.Slots
	if err := w.home.freeze(v.Engine, true); err != nil {
		return kv.Rows{Status: statusOf(err)}, err
	}
	w.plan = plan{
		source: binEntries(&w.home, q), want: q.Want, keyFrom: bins.IndexValueLen + q.KeyFrom, passes: 1,
		accepts: func(c *candidate, rec *kv.Record) (bool, error) {
			return q.Where(c.position[:bins.IndexValueLen], c.stored, rec), nil
		},
		limits: limits{once: unrepeatable(v.Engine)},
	}
	rows, err := w.answer(w.run(v.Afford))
	if err == nil && w.walked > 0 {
		rows.Last = bytes.Clone(w.last)
	}
	return rows, err
}

// binEntries returns the entries of an index of bins, from just after q.At. A position is the indexed value and the
// stored key.
func binEntries(s *shard, q *kv.Find) *entries {
	span := kv.Span{
		Lower: apply.AppendIndexEntry(nil, q.Index, q.Lower[:], nil),
		// Stored keys begin with a slot, and are shorter than the end of all.
		Upper: apply.AppendIndexEntry(nil, q.Index, q.Upper[:], bytes.Repeat([]byte{0xff}, engine.IndexedLen+1)),
	}
	e := &entries{
		headLen:  len(span.Lower) - bins.IndexValueLen,
		recordAt: func(position []byte) []byte { return position[min(bins.IndexValueLen, len(position)):] },
		wants: func(c *candidate) bool {
			return q.Wants == nil || q.Wants(c.position[:bins.IndexValueLen], c.stored)
		},
	}
	if len(q.At) > 0 {
		span.Lower = append(apply.AppendIndexEntry(nil, q.Index, nil, q.At), 0)
	}
	e.add(s, engine.IterOptions{ValuePrefix: 1, Label: "find"}, []kv.Span{span}, 0, unfetched)
	return e
}
