package read

import (
	"bytes"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// Query answers a read of several records. Release the rows after use.
func (r *Reader) Query(v View, q kv.Query) (kv.Rows, error) {
	rows, err := r.query(v, q)
	if !errors.Is(err, errStaleDrops) {
		return rows, err
	}
	err = v.onSnapshot(!verifies(q), func(v View) (err error) {
		rows, err = r.query(v, q)
		return err
	})
	if err != nil {
		rows.Status = statusOf(err)
	}
	return rows, err
}

func (r *Reader) query(v View, q kv.Query) (kv.Rows, error) {
	if v.Watch.Changing() {
		return kv.Rows{}, errStaleDrops
	}
	switch q := q.(type) {
	case *kv.Lookup:
		return r.lookup(v, q)
	case *kv.Range:
		return r.readRange(v, q)
	case *kv.Inspect:
		return r.inspect(v, q)
	case *kv.Select:
		return r.selectRows(v, q)
	case *kv.Find:
		return r.find(v, q)
	case *kv.TxnGet:
		status, err := r.txnGet(v, q)
		return kv.Rows{Status: status, Bytes: len(q.Record.Value)}, err
	case kv.Resume:
		return r.resume(v, q)
	}
	return kv.Rows{Status: kv.Invalid}, nil
}

func (r *Reader) readRange(v View, q *kv.Range) (kv.Rows, error) {
	if q.Open && scanSize(q) > maxScanSize {
		return kv.Rows{Status: kv.Invalid}, nil
	}
	if !v.ownsSpan(q.Span) {
		return kv.Rows{}, kv.ErrForeign
	}
	if q.Firsts && unrepeatable(v.Engine) { // a page can end only between two slots, and the disk is met anywhere
		return kv.Rows{}, engine.ErrNotInMemory
	}
	if q.Open {
		return r.scan(v, newScan(q))
	}
	rows, _, err := r.readRows(v, q)
	return rows, err
}

// ownsSpan reports whether the shard has all slots of a span. What is left of one after
// a split must not be taken for the whole.
func (v *View) ownsSpan(s kv.Span) bool { return s.Empty() || v.Slots.Holds(s.Slots()) }

// readRows reads a range until its end or a limit. left is the first key not examined if a limit of
// rows, bytes or memory ended the read. It is nil at the end of the range and also after a timeout,
// so a scan that runs out of time is not kept open, unless it has met no live record yet.
func (r *Reader) readRows(v View, q *kv.Range) (rows kv.Rows, left []byte, err error) {
	w := r.newWalk(&v)
	defer w.release()
	w.planRange(&v, q)
	err = w.run(v.Afford)
	if w.nextIsHidden {
		w.next = shortestAbove(q.Lower, w.next)
		if q.Reverse { // which no prefix continues
			err = ErrHidden
		}
	}
	if err == nil && (w.stop != kv.StopAtTime || !w.metLive) {
		left = w.next
	}
	rows, err = w.answer(err)
	return rows, left, err
}

// ErrHidden ends a reverse range whose time has run out among records that its caller may not see.
var ErrHidden = errors.New("too many hidden records")

// shortestAbove returns the shortest prefix of a key that lies above lower, and so reveals least of the key.
func shortestAbove(lower, stored []byte) []byte {
	n := key.SlotLen
	for n < len(stored) && bytes.Compare(stored[:n], lower) <= 0 {
		n++
	}
	return stored[:n]
}

func (w *walk) planRange(v *View, q *kv.Range) {
	w.plan = plan{
		reverse: q.Reverse, rising: true, keeps: keeps(q), shows: v.Shows, want: q.Want, keyFrom: q.KeyFrom,
		limits: limits{
			maxExamined: q.MaxExamined, continues: continuationOf(v, q), conceals: v.Conceals && v.Shows != nil,
			once: !q.Open && unrepeatable(v.Engine), // the encoder of a scan outlives its request, and so has no state
		},
	}
	if q.Where != nil {
		w.passes = 1
		w.accepts = func(c *candidate, rec *kv.Record) (bool, error) { return q.Where(c.stored, rec), nil }
	}
	if q.Firsts {
		w.planFirsts(v, q)
		return
	}
	o := w.home.recordOptions(w.needs(), q.Reverse)
	if o.Counts {
		w.want.MaxBytes = 0 // it returns none
	}
	w.walkRecords(o, q.Span, nil)
}

// continuationOf returns how the caller of a range goes on. A scan has its handle, a paged read or one with a Where is
// told Rows.Next, and a count has no records.
func continuationOf(v *View, q *kv.Range) continuation {
	switch {
	case q.Firsts:
		return bySlot
	case q.Open, v.Paged, q.Where != nil, q.As == nil:
		return byPosition
	}
	return byLastRecord
}

// keeps returns the condition on stored keys, nil if there is none.
func keeps(q *kv.Range) func([]byte) bool {
	if q.HashKeys.Trivial() && q.SortKeys.Trivial() && q.Unhashed == nil {
		return nil
	}
	return func(stored []byte) bool {
		_, hashKey, sortKey, err := key.DecodeStored(stored)
		if q.Unhashed != nil && (len(hashKey) > 0 || !q.Unhashed.Has(sortKey)) {
			return false
		}
		return err == nil && q.HashKeys.Passes(hashKey) && q.SortKeys.Passes(sortKey)
	}
}
