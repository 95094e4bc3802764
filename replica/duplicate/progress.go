package duplicate

import (
	"context"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// A sender that is paused or fails loses up to noteEvery of its progress. Repeating those changes is harmless while the
// destination has its tombstones. A day later, a full copy in either direction must know exactly what was delivered:
// otherwise a record that the destination has deleted looks like one that has yet to arrive, and comes back.
//
// The sender cannot store that in time, because it may fail before it gets the reply. Each page therefore carries the
// version that it completes, and the receiving shard stores it before it replies; see toolapi.Progress.

// completed returns the version up to which all writes have been delivered once the feed has been sent up to at.
func completed(at feed.Position, rules []unfinished) uint64 {
	version := at.Version
	for _, u := range rules {
		version = min(version, u.Version-1)
	}
	return version
}

// addProgress adds the version that a page completes to its last requests. If everywhere is set, it does so for empty
// requests too, so that each shard of the destination knows that it has this sender.
func (s *sending) addProgress(requests []request, own key.Slots, version uint64, everywhere bool) {
	if version == 0 {
		return
	}
	progress := &toolapi.Progress{Slots: own, History: s.cursor.At.History, Version: version}
	for i := range requests {
		if r := &requests[i]; len(r.Page) > 0 || everywhere {
			r.check.Progress = progress
		}
	}
}

// reportCopy makes the sender known to the destination during a full copy, whose parts carry no progress.
func (s *sending) reportCopy(ctx context.Context) error {
	if !s.isReportDue() {
		return nil
	}
	if err := s.ask(ctx); err != nil {
		return err
	}
	requests := s.requests(nil)
	for i := range requests {
		version := uint64(1) // 0 would be a query
		if p := s.cursor.placeOf(requests[i].Slots.From); p != nil {
			version = max(version, p.Received)
		}
		s.addProgress(requests[i:i+1], s.Source.Slots(), version, true)
	}
	err := s.deliver(ctx, requests)
	if err == nil {
		s.reportedAt = s.runner.now()
	}
	return err
}

func (s *sending) isReportDue() bool {
	return !s.To.ToPegasus() && s.runner.now().Sub(s.reportedAt).Abs() > idleNote
}

// remoteShards describes s.places for a full copy of this shard, which has the given history. Stored progress may be
// left from an earlier duplication. A first copy therefore ignores it, and it only extends the opposite cursor.
func (s *sending) remoteShards(ctx context.Context, history uint64) ([]remoteShard, error) {
	all := make([]remoteShard, len(s.places))
	for i, d := range s.places {
		all[i] = remoteShard{Slots: d.Slots, History: d.History}
		if d.Known > 0 {
			stored, err := s.Source.Received(d.Table, d.History, d.Slots)
			if err != nil {
				return nil, err
			}
			all[i].Known = max(d.Known, stored)
		}
		if !s.cursor.First {
			standing, err := s.standingAt(ctx, &d, history)
			if err != nil {
				return nil, err
			}
			all[i].Received = standing.Received
		}
	}
	return all, nil
}
