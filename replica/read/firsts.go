package read

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// seekAfter is the number of further records of a hash key after which a new seek costs less than
// stepping over them.
const seekAfter = 64

// firsts answers a kv.Range with Firsts set.
func (r *Reader) firsts(v View, q *kv.Range) (kv.Rows, error) {
	if unrepeatable(v.Engine) { // a page can end only between two slots, and the disk is met anywhere
		return kv.Rows{}, engine.ErrNotInMemory
	}
	f := firsts{Range: q, v: &v, out: newRows(&q.Want, false, v.Afford)}
	var err error
	for f.seek = q.Lower; err == nil; {
		span := kv.Span{Lower: f.seek, Upper: q.Upper}
		f.seek = nil
		if err = v.walkRows(span, !q.NoValues, f.examine); f.seek == nil {
			break
		}
	}
	rows, err := f.out.answer(f.next != nil, err)
	rows.Next = f.next
	return rows, err
}

// firsts is such a read in progress.
type firsts struct {
	*kv.Range
	v   *View
	out *rows

	examined int
	slot     []byte // of the last row
	taken    []byte // the stored keys of the last hash key that was returned begin with this
	skipped  int    // rows of that hash key
	seek     []byte // where a new walk is to begin
	next     []byte // the slot before which a limit has ended the read
}

func (f *firsts) examine(k, stored []byte) (more bool, err error) {
	if len(f.taken) > 0 && bytes.HasPrefix(k, f.taken) {
		if f.skipped++; f.skipped >= seekAfter {
			f.seek = key.Successor(f.taken)
		}
		return f.seek == nil, nil
	}
	if slot := k[:key.SlotLen]; !bytes.Equal(slot, f.slot) {
		if f.examined > 0 && (reached(f.MaxExamined, f.examined) || f.out.full()) {
			f.next = bytes.Clone(slot)
			return false, nil
		}
		f.slot = append(f.slot[:0], slot...)
	}
	f.examined++
	rec, live, err := f.v.objectRecord(k, stored)
	if err != nil || !live {
		return err == nil, err
	}
	_, hashKey, sortKey, err := key.DecodeStored(k)
	if err != nil {
		return false, corrupt(k, err)
	}
	f.taken, f.skipped = append(f.taken[:0], k[:len(k)-len(sortKey)]...), 0
	f.out.rec = kv.Record{Value: rec.Value, Version: rec.Version}
	var whole record.Header // Expire is that of the hash key, not of its first field
	if whole.SetExpiry(object.Expiry{OwnMS: rec.KeyMS}); len(sortKey) == 0 {
		whole.SetExpiry(rec.Expiry)
	}
	f.out.rec.Expire = whole.Expire
	// Records without a hash key do not belong together.
	if (len(hashKey) > 0 || len(sortKey) == 0) && (f.v.Shows == nil || f.v.Shows(k, &f.out.rec)) {
		f.out.add(k[f.KeyFrom:])
	}
	return true, nil
}
