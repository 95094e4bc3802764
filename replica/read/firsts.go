package read

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/record"
)

// seekAfter is the number of further records of a hash key after which a new seek costs less than
// stepping over them.
const seekAfter = 64

// firsts is the source of a kv.Range with Firsts set. It delivers the rows of each hash key up to the first live one.
type firsts struct {
	stream
	view View

	rows    int    // of the next page
	taken   []byte // the stored keys of the last hash key that was delivered begin with this
	skipped int    // rows of that hash key
}

// planFirsts turns the plan of a range into a plan for its first records.
func (w *walk) planFirsts(v *View, q *kv.Range) {
	records := stream{shard: &w.home, options: v.objectOptions(!q.NoValues), span: q.Span}
	w.source = &firsts{stream: records, view: *v, rows: firstPageRows}
	w.accepts = describeHashKey
	w.reverse = false
	w.conceals = false // a slot reveals no key
}

func (f *firsts) fetch(batch []candidate, _, size int) ([]candidate, error) {
	for len(batch) == 0 {
		if f.skipped >= seekAfter {
			f.moveTo(kv.Span{Lower: key.Successor(f.taken), Upper: f.span.Upper})
			f.rows, f.skipped = firstPageRows, 0
		}
		if err := f.fill(f.rows, size); err != nil || f.page.Len() == 0 {
			return batch, err
		}
		f.rows = min(pageGrowth*f.rows, pageRows)
		for i := range f.page.Len() {
			k, row := f.page.Key(i), f.page.Value(i)
			if len(f.taken) > 0 && bytes.HasPrefix(k, f.taken) {
				f.skipped++
				continue
			}
			state, err := f.judge(k, row)
			if err != nil {
				return batch, err
			}
			batch = append(batch, candidate{position: k, stored: k, row: row, shard: f.shard, state: state})
		}
	}
	return batch, nil
}

// judge returns the state of a row whose hash key has had no live record so far.
func (f *firsts) judge(k, row []byte) (candidateState, error) {
	f.skipped = 0
	if _, live, err := f.view.objectRecord(k, row); !live {
		return rejected, err
	}
	_, hashKey, sortKey, err := key.DecodeStored(k)
	if err != nil {
		return rejected, corrupt(k, err)
	}
	f.taken = append(f.taken[:0], k[:len(k)-len(sortKey)]...)
	if len(hashKey) == 0 && len(sortKey) > 0 { // records without a hash key do not belong together
		return rejected, nil
	}
	return fetched, nil
}

// describeHashKey gives a first record the expiry of its whole hash key.
func describeHashKey(c *candidate, rec *kv.Record) (bool, error) {
	h, _, err := decodeRecord(c.stored, c.row)
	if err != nil {
		return false, err
	}
	_, _, sortKey, err := key.DecodeStored(c.stored)
	if err != nil {
		return false, corrupt(c.stored, err)
	}
	if len(sortKey) > 0 {
		var whole record.Header
		whole.SetExpiry(object.Expiry{OwnMS: h.Expiry().KeyMS})
		rec.Expire = whole.Expire
	}
	return true, nil
}
