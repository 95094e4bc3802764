package read

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// seekAfter is the number of remaining records of a hash key that an iterator skips one by one before it seeks
// to the next hash key instead. Beyond this number, a seek is cheaper.
const seekAfter = 64

// firsts is the row source for a kv.Range with Firsts set, and for a kv.SelectFirsts. For each hash key, it returns the
// rows up to and including the first one that the walk will take.
type firsts struct {
	stream
	// judge sets the state of a candidate. It reports whether the remaining rows of the hash key are to be skipped.
	judge    func(c *candidate) (done bool, err error)
	sortKeys []expr.Span // ascending; rows with other sort keys are skipped

	rows int // row limit of the next page
	// The rows that are being skipped have the stored key prefix of one hash key, and a sort key in the span skips.
	prefix  []byte
	skips   expr.Span
	skipped int
	// seekAt is the number of skipped rows at which the iterator seeks. After a seek it is 1, because the next hash key
	// is probably large too.
	seekAt int
}

func newFirsts(records stream, judge func(*candidate) (bool, error)) *firsts {
	return &firsts{stream: records, judge: judge, rows: firstPageRows, seekAt: seekAfter, sortKeys: []expr.Span{{}}}
}

// planFirsts changes the plan of a range so that it returns only the first record of each hash key.
func (w *walk) planFirsts(v *View, q *kv.Range) {
	view := *v
	w.source = newFirsts(stream{shard: &w.home, options: v.objectOptions(!q.NoValues), span: q.Span}, view.judgeObject)
	w.accepts = describeHashKey
	w.reverse = false
	w.conceals = false // the page ends at a slot boundary, which reveals no key
}

// judgeObject implements firsts.judge for a range, which omits the records without a hash key.
func (v *View) judgeObject(c *candidate) (bool, error) {
	c.state = rejected
	if _, live, err := v.objectRecord(c.stored, c.row); !live {
		return false, err
	}
	_, hashKey, sortKey, err := key.DecodeStored(c.stored)
	if err != nil {
		return false, corrupt(c.stored, err)
	}
	if len(hashKey) > 0 || len(sortKey) == 0 {
		c.state = fetched
	}
	return true, nil
}

// planFirsts makes the first matching record of each hash key in the given spans the walk's source.
func (s *selection) planFirsts(o engine.IterOptions, spans []kv.Span) error {
	w := s.walk
	o.Bulk = false // reading ahead would be wasted by the seeks
	f := newFirsts(stream{shard: &w.home, options: o, rest: spans}, s.judgeRecord)
	f.sortKeys = s.query.SortKeyRanges()
	w.source = f
	if w.conceals && !w.reverse {
		w.accepts = func(c *candidate, rec *kv.Record) (bool, error) {
			s.accepted = append(s.accepted[:0], c.stored...)
			return s.accepts(c, rec)
		}
	}
	return s.freeze(&w.home, &s.view)
}

// judgeRecord implements firsts.judge for a select, in which each record without a hash key is its own group.
func (s *selection) judgeRecord(c *candidate) (bool, error) {
	rec := &s.walk.out.rec
	status, err := decodeLive(c.stored, c.row, c.shard.now, rec)
	if status != kv.OK || !s.walk.passesFilters(c, rec) {
		c.state = rejected
		return false, err
	}
	c.state = matched
	return query.HashKeyPrefix(c.stored) != nil, nil
}

func (f *firsts) fetch(batch []candidate, _, size int) ([]candidate, error) {
	for len(batch) == 0 {
		if f.skipped >= f.seekAt {
			f.seek()
		}
		if err := f.fill(f.rows, size); err != nil || f.page.Len() == 0 {
			return batch, err
		}
		f.rows = min(pageGrowth*f.rows, pageRows)
		for i := range f.page.Len() {
			k := f.page.Key(i)
			if len(f.prefix) > 0 && bytes.HasPrefix(k, f.prefix) && f.skips.Has(k[len(f.prefix):]) {
				f.skipped++
				continue
			}
			if len(batch) > 0 { // a seek would not have saved these rows
				f.seekAt = seekAfter
			}
			batch = append(batch, candidate{position: k, stored: k, row: f.page.Value(i), shard: f.shard})
			if err := f.examine(&batch[len(batch)-1]); err != nil {
				return batch, err
			}
		}
	}
	return batch, nil
}

// examine judges a row, and decides which of the following rows to skip.
func (f *firsts) examine(c *candidate) error {
	f.prefix, f.skipped = f.prefix[:0], 0
	_, _, sortKey, malformed := key.DecodeStored(c.stored)
	if gap, inGap := gapAround(sortKey, f.sortKeys); malformed == nil && inGap {
		c.state, f.skips = rejected, gap
	} else {
		if done, err := f.judge(c); !done {
			return err
		}
		f.skips = expr.Span{}
	}
	f.prefix = append(f.prefix, c.stored[:len(c.stored)-len(sortKey)]...)
	return nil
}

// gapAround returns the keys between two of the ascending ranges, if sortKey is among those keys.
func gapAround(sortKey []byte, ranges []expr.Span) (gap expr.Span, inGap bool) {
	for _, r := range ranges {
		if bytes.Compare(sortKey, r.From) < 0 {
			return expr.Span{From: gap.From, To: r.From}, true
		}
		if r.Has(sortKey) {
			return expr.Span{}, false
		}
		gap.From = r.To
	}
	return gap, true
}

// seek moves the iterator past the rows that are being skipped.
func (f *firsts) seek() {
	rest := f.span
	switch {
	case f.options.Reverse:
		rest.Upper = slices.Concat(f.prefix, f.skips.From)
	case f.skips.To == nil:
		rest.Lower = key.Successor(f.prefix)
	default:
		rest.Lower = slices.Concat(f.prefix, f.skips.To)
	}
	f.moveTo(rest)
	f.shard.work.Lookups++
	f.rows, f.skipped = firstPageRows, 0
	f.seekAt = 1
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
