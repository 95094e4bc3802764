package duplicate

import (
	"context"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

// The shards of a table send independently, so the other cluster may hold part of a transaction. To let
// it tell which, a sender passes on the marks of transactions with their changes, and
// reports at intervals up to when all its locks have had their effect there; see kv.Track.

// settleEvery is the interval of those reports.
const settleEvery = 5 * time.Second

// tracks reports whether requests carry a kv.Track.
func (s *sending) tracks() bool { return s.cursor.MarkedMS > 0 }

// beginTracking turns tracking on once both clusters are at its release level. It then stays on until
// the next full copy.
func (s *sending) beginTracking(ctx context.Context) error {
	s.askAgainForExact()
	if s.tracks() || s.To.ToPegasus() || s.runner.level.Load() < s.trackLevel() {
		return nil
	}
	if s.runner.now().Sub(s.settledAt) >= settleEvery { // the other cluster may have been upgraded
		s.places, s.settledAt = nil, s.runner.now()
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	for i := range s.places {
		if p := &s.places[i]; !p.Tracks || s.Model == setting.ModelRecords && !p.TracksKeys {
			return nil
		}
	}
	// Steps that were admitted before this node knew the level have no marks.
	s.cursor.MarkedMS, s.news = uint64(s.runner.now().Add(letIn).UnixMilli()), true
	return nil
}

// trackLevel returns the release level from which the table's model is tracked.
func (s *sending) trackLevel() int32 {
	if s.Model == setting.ModelRecords {
		return kv.TransactionLevel
	}
	return kv.TrackLevel
}

// askAgainForExact lets a busy sender learn that the other cluster has come to take exact expiries.
func (s *sending) askAgainForExact() {
	if s.Model != setting.ModelRecords || s.runner.level.Load() < kv.EditLevel || len(s.places) == 0 || s.places[0].ExactExpiry {
		return
	}
	if now := s.runner.now(); now.Sub(s.settledAt) >= settleEvery {
		s.places, s.settledAt = nil, now
	}
}

// read returns the next page of the feed, and the kv.Track.SettledMS that goes with it, or 0. nowMS was
// taken before the read barrier. The locks are read first, so the page has the end of all the others.
func (s *sending) read(nowMS uint64) (out shard.Changes, settledMS uint64, err error) {
	if s.Model == setting.ModelRecords && !s.tracks() { // for the exact expiries
		out, err = s.Source.MarkedChangesAfter(s.cursor.At, pageBytes)
		return out, 0, err
	}
	if !s.tracks() {
		out, err = s.Source.ChangesAfter(s.cursor.At, pageBytes)
		return out, 0, err
	}
	if s.runner.now().Sub(s.settledAt).Abs() >= settleEvery {
		if settledMS, err = s.Source.SettledBefore(nowMS); err != nil {
			return out, 0, err
		}
	}
	if out, err = s.Source.MarkedChangesAfter(s.cursor.At, pageBytes); len(out.Page) >= pageBytes {
		settledMS = 0 // there is more
	}
	return out, settledMS, err
}

// track completes the last requests for a page with its marks, and with settledMS unless that is 0.
func (s *sending) track(requests []request, own key.Slots, page []byte, settledMS uint64) error {
	marks := kv.Duplicate{Page: page}
	for i := range requests {
		r := &requests[i]
		slots := key.Slots{From: max(own.From, r.Slots.From), To: min(own.To, r.Slots.To)}
		if !slots.Valid() {
			continue
		}
		var w feed.Writer
		w.Reset(0)
		if err := marks.EachMark(func(stored []byte, mark feed.Txn) error {
			if slots.Owns(stored) {
				w.Mark(stored, mark)
			}
			return nil
		}); err != nil {
			return err
		}
		if batch := w.Bytes(); batch != nil {
			r.Page = feed.AppendBatch(r.Page, 0, batch)
		}
		if p := s.cursor.placeOf(r.Slots.From); p != nil && settledMS > 0 {
			r.Track.SettledMS, r.Track.Slots, r.Track.Table, r.Track.History = settledMS, slots, s.cursor.Table, p.History
		}
	}
	return nil
}

// unmarked says of requests that marks and changes up to a time do not arrive together.
func unmarked(requests []request, ms uint64) {
	for i := range requests {
		if t := &requests[i].Track; t.On {
			t.UnmarkedMS = max(t.UnmarkedMS, ms)
		}
	}
}
