package read

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/record"
)

// seekAfter is the number of remaining records of a hash key that an iterator skips one by one before it seeks
// to the next hash key instead. Beyond this number, a seek is cheaper.
const seekAfter = 64

// firsts is the row source for a kv.Range with Firsts set. For each hash key, it returns the rows up to and
// including the first live record.
type firsts struct {
	stream
	view View

	rows    int    // row limit of the next page
	taken   []byte // stored key prefix of the last hash key returned
	skipped int    // rows of that hash key skipped so far
}

// planFirsts changes the plan of a range so that it returns only the first record of each hash key.
func (w *walk) planFirsts(v *View, q *kv.Range) {
	records := stream{shard: &w.home, options: v.objectOptions(!q.NoValues), span: q.Span}
	w.source = &firsts{stream: records, view: *v, rows: firstPageRows}
	w.accepts = describeHashKey
	w.reverse = false
	w.conceals = false // the page ends at a slot boundary, which reveals no key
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

// judge returns the candidate state for a row whose hash key has had no live record so far.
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
	if len(hashKey) == 0 && len(sortKey) > 0 { // records without a hash key do not form a group
		return rejected, nil
	}
	return fetched, nil
}

// describeHashKey sets the expiry of a hash key's first record to the expiry of the whole hash key.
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
