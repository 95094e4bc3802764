package gate

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// pageFence filters the page of a Routed request for a caller who may read only a part of the table, and keeps the
// key at which the page ends from revealing a hidden one.
type pageFence struct {
	fence
	last []byte // the last key that was shown
}

func (f *pageFence) shows(stored []byte, r *kv.Record) bool {
	shown := f.fence.shows(stored, r)
	if shown {
		f.last = append(f.last[:0], stored...)
	}
	return shown
}

// conceal replaces a hidden rows.Next by the key after the last one shown. A page without any has run out
// of time, and continues at the shortest prefix of Next that makes progress, which is usually its slot.
// It reports false for a reverse range, which cannot be continued in this way.
func (f *pageFence) conceal(q kv.Query, rows *kv.Rows) bool {
	r, ok := q.(*kv.Range)
	switch {
	case !ok || rows.Next == nil || f.hasKey(rows.Next):
	case r.Reverse:
		return false
	case f.last != nil:
		f.last = append(f.last, 0)
		rows.Next = f.last
	default:
		n := key.SlotLen
		for n < len(rows.Next) && bytes.Compare(rows.Next[:n], r.Lower) <= 0 {
			n++
		}
		rows.Next = rows.Next[:n]
	}
	return true
}
