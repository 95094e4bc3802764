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

// addProgress adds the version that a page completes to its last requests.
func (s *sending) addProgress(requests []request, own key.Slots, version uint64) {
	if version == 0 || s.cursor.Filtered {
		return
	}
	progress := &toolapi.Progress{Slots: own, History: s.cursor.At.History, Version: version}
	for i := range requests {
		if r := &requests[i]; len(r.Page) > 0 {
			r.check.Progress = progress
		}
	}
}

// remoteShards describes s.places for a full copy. Stored progress only extends what a sender's cursor vouches for,
// because it may be left from an earlier duplication, or from before a shard was recovered.
func (s *sending) remoteShards(ctx context.Context) ([]remoteShard, error) {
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
		if s.cursor.Had > 0 {
			standing, err := s.standingAt(ctx, &d)
			if err != nil {
				return nil, err
			}
			all[i].Received, all[i].Links = standing.Received, standing.Links
		}
	}
	return all, nil
}
