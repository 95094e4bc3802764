package duplicate

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
)

// A client whose transaction got no reply retries it in the other cluster after a failover. Transaction
// receipts are therefore sent along with the changes, so that the retry is recognised.

// announceEvery is the longest time for which a sender stays silent. If it has sent no progress report to the
// destination for this long, it calls sending.announce.
const announceEvery = 2 * settleEvery

// hasReceipts reports whether this duplication sends transaction receipts.
func (s *sending) hasReceipts() bool {
	return s.Model == setting.ModelRecords && !s.To.ToPegasus()
}

// announce notifies every shard of the destination table that more transaction receipts may follow. Without this
// notice, if the source cluster were lost, a destination shard could wrongly report that a transaction ID was
// never used. Regular progress reports normally carry the notice, but none are sent during a full copy or while
// there is a backlog.
func (s *sending) announce(ctx context.Context) error {
	if !s.hasReceipts() || s.runner.now().Sub(s.announcedAt).Abs() < announceEvery {
		return nil
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	requests, own := s.requests(nil), s.Source.Slots()
	for i := range requests {
		r := &requests[i]
		if slots := r.within(own); slots.Valid() {
			// This report guarantees nothing: it has the earliest possible time, and names no destination shard.
			r.Track = kv.Track{On: true, UnmarkedMS: cmp.Or(s.cursor.MarkedMS, s.cursor.BeganMS), SettledMS: 1, Slots: slots, Receipts: true}
		}
	}
	if err := s.deliver(ctx, requests); err != nil {
		return err
	}
	s.announcedAt = s.runner.now()
	return nil
}

// beginReceipts copies the stored transaction receipts to the destination.
// Later receipts are sent through the change feed.
func (s *sending) beginReceipts(ctx context.Context) error {
	if s.cursor.Receipts || !s.tracks() || !s.hasReceipts() {
		return nil
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	if len(s.cursor.ReceiptsFrom) == 0 {
		s.receiptsMS = uint64(s.runner.now().UnixMilli())
	}
	for {
		page, next, err := s.Source.Receipts(s.cursor.ReceiptsFrom, pageBytes)
		if err == nil {
			err = s.send(ctx, page, nil, tracking{receipts: true})
		}
		if err != nil {
			return err
		}
		s.cursor.ReceiptsFrom = next
		if len(next) == 0 {
			s.cursor.Receipts, s.news = true, true
			return nil
		}
	}
}

// addReceipts writes to w the receipts in page that fall within the slots of r.Track. It omits receipts that
// came from the destination table.
func (r *request) addReceipts(w *feed.Writer, page []byte) error {
	r.Track.Receipts = true
	return (&kv.Duplicate{Page: page}).EachReceipt(func(c *feed.Change) error {
		if r.Track.Slots.Owns(c.Key) && c.Origin.Table != r.to.Table {
			w.Receipt(c.Key, c.Value, c.Expire)
		}
		return nil
	})
}

// mayLackReceipts reports whether page contains a commit made before its shard reached
// release.SharedReceipts. Such a commit may be newer than the initial copy of the stored receipts, so the
// caller repeats that copy.
func mayLackReceipts(page []byte) bool {
	for len(page) > 0 {
		_, batch, rest, err := feed.CutBatch(page)
		if err != nil || feed.MayLackReceipts(batch) {
			return true
		}
		page = rest
	}
	return false
}
