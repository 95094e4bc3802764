package duplicate

import (
	"time"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// The shards of a table send their changes independently, so the destination cluster may hold only part of a
// transaction. To let the destination identify such transactions, each sender forwards transaction marks along
// with the changes. The sender also periodically reports a time: the writes of all locks that its shard took
// before that time have reached the destination; see kv.Track.

// settleEvery is the interval between a sender's reports of the time up to which its transactions are
// complete at the destination.
const settleEvery = 5 * time.Second

// tracks reports whether requests carry a kv.Track.
func (s *sending) tracks() bool { return s.cursor.MarkedMS > 0 }

// beginTracking enables transaction tracking, which then stays on until the next full copy.
func (s *sending) beginTracking() {
	if s.tracks() || s.To.ToPegasus() {
		return
	}
	// Transaction steps that were admitted before an upgrade may have no marks.
	s.cursor.MarkedMS, s.news = uint64(s.runner.now().Add(letIn).UnixMilli()), true
}

// tracking holds the transaction information that is sent with a page.
type tracking struct {
	marks      []byte       // a feed batch of transaction marks, or nil
	unfinished []unfinished // deferred rules still unfinished after the page
	completes  uint64       // the version up to which the page completes the delivery, or 0; see progress.go
	everywhere bool         // completes goes to the shards without changes too
	// These fields are copied into the kv.Track.
	settledMS        uint64
	receipts, closed bool
}

// read returns the next page of the change feed, and the transaction information for that page. The caller must
// obtain the time nowMS before it passes the read barrier.
//
// The method reads the shard's locks before it reads the page. If a transaction no longer holds a lock, the page
// therefore includes the end of that transaction.
func (s *sending) read(nowMS uint64) (out shard.Changes, t tracking, err error) {
	if s.Model == setting.ModelRecords && !s.tracks() { // marked pages also contain millisecond expiries
		out, err = s.Source.MarkedChangesAfter(s.cursor.At, pageBytes)
		return out, t, err
	}
	if !s.tracks() {
		out, err = s.Source.ChangesAfter(s.cursor.At, pageBytes)
		return out, t, err
	}
	draining := s.draining()
	t.receipts, t.closed = s.cursor.Receipts, s.cursor.Receipts && draining >= endApplied
	if s.runner.now().Sub(s.settledAt).Abs() >= settleEvery || t.closed && draining == endApplied {
		if t.settledMS, err = s.Source.SettledBefore(nowMS); err != nil {
			return out, t, err
		}
	}
	if out, err = s.Source.MarkedChangesAfter(s.cursor.At, pageBytes); err == nil {
		err = s.findMarks(&out, &t)
	}
	return out, t, err
}

// findMarks sets the transaction marks for the page in t. It also lowers t.settledMS so that it does not
// cover changes that have yet to be sent.
func (s *sending) findMarks(out *shard.Changes, t *tracking) (err error) {
	var ahead []byte
	if len(out.Page) >= pageBytes { // more pages follow
		t.settledMS = 0
		if ahead, err = s.batchAfter(out.At); err != nil {
			return err
		}
	}
	t.marks, t.unfinished, err = marksOf(out.Page, ahead, s.cursor.Unfinished, s.Source.Slots())
	for _, u := range t.unfinished {
		t.settledMS = min(t.settledMS, record.StartMS(u.Mark.Deadline))
	}
	return err
}

// batchAfter returns the first feed batch after the given position, or nil if there is none.
func (s *sending) batchAfter(at feed.Position) ([]byte, error) {
	next, err := s.Source.MarkedChangesAfter(at, 1)
	if err != nil || len(next.Page) == 0 {
		return nil, err
	}
	_, batch, _, err := feed.CutBatch(next.Page)
	return batch, err
}

// track adds the transaction information in t to the final requests for a page.
func (s *sending) track(requests []request, own key.Slots, page []byte, t tracking) error {
	for i := range requests {
		r := &requests[i]
		slots := r.within(own)
		if !slots.Valid() {
			continue
		}
		r.Track.Slots = slots
		if p := s.cursor.placeOf(r.Slots.From); p != nil && t.settledMS > 0 {
			r.Track.SettledMS, r.Track.Closed, r.Track.Table, r.Track.History = t.settledMS, t.closed, s.cursor.Table, p.History
		}
		if err := r.addTransactions(page, t); err != nil {
			return err
		}
	}
	return nil
}

// within returns the intersection of the request's slots and the given slots. The result is invalid if they do not
// overlap.
func (r *request) within(own key.Slots) key.Slots {
	return key.Slots{From: max(own.From, r.Slots.From), To: min(own.To, r.Slots.To)}
}

// addTransactions appends a batch to the request, containing the marks and receipts that fall within the
// slots of r.Track.
func (r *request) addTransactions(page []byte, t tracking) (err error) {
	var w feed.Writer
	w.Reset(0)
	if t.marks != nil {
		err = feed.Marks(t.marks, func(stored []byte, mark feed.Txn) error {
			if r.Track.Slots.Owns(stored) {
				w.Mark(stored, mark)
			}
			return nil
		})
	}
	if err == nil && t.receipts {
		err = r.addReceipts(&w, page)
	}
	if batch := w.Bytes(); batch != nil {
		r.Page = feed.AppendBatch(r.Page, 0, batch)
	}
	return err
}

// unmarked sets Track.UnmarkedMS in each request to at least ms. This warns the destination that changes made up
// to that time may arrive separately from the marks that identify their transactions.
func unmarked(requests []request, ms uint64) {
	for i := range requests {
		if t := &requests[i].Track; t.On {
			t.UnmarkedMS = max(t.UnmarkedMS, ms)
		}
	}
}
