package group

import (
	"cmp"
	"slices"
)

const (
	// stallMS is how long workers may keep making requests without progress before their group is reported as
	// stalled.
	stallMS = 60_000
	// behindMS is the lag at which a range counts as behind. The positions of idle shards advance constantly,
	// so for a worker with a backlog, only progress in a range that is behind counts as progress.
	behindMS = 20_000
)

// pace holds the times of the last request and of the last progress, for one worker or for a whole group.
type pace struct {
	SeenMS     uint64 `json:"seen"`
	AdvancedMS uint64 `json:"advanced,omitempty"` // 0 if the group was last written by an older release
}

func (p pace) stalled() bool { return p.AdvancedMS != 0 && p.SeenMS > p.AdvancedMS+stallMS }

// silentFor reports whether more than the given number of milliseconds lie between the last request and the
// current time, nowMS. It uses the absolute difference, because the clock may have been set back.
func (p pace) silentFor(ms, nowMS uint64) bool { return max(nowMS, p.SeenMS)-min(nowMS, p.SeenMS) > ms }

// catchesUp reports whether a worker has made progress on at least one slot range that is lagging. A range is
// lagging if its processed changes are more than behindMS older than nowMS. The share argument holds the ranges
// that the worker owns, and the progress argument holds the positions that the worker has reported.
func catchesUp(share, progress Ranges, nowMS uint64) bool {
	return slices.ContainsFunc(share, func(r Range) bool {
		return r.UntilMS+behindMS < nowMS && slices.ContainsFunc(progress, func(done Range) bool {
			return Overlap(r.Slots, done.Slots).Valid() && r.compare(&done) < 0
		})
	})
}

// notePace updates the group's pace after a request from a worker, and returns the worker's new pace.
func (s *state) notePace(worker string, caughtUp, fenced bool, nowMS uint64) pace {
	if s.AdvancedMS == 0 || (s.silentFor(stallMS, nowMS) && !fenced) { // the group was stopped, not stalled
		s.AdvancedMS = nowMS
	}
	s.SeenMS = nowMS
	share := s.Ranges.Of(worker)
	if len(share) == 0 {
		return pace{SeenMS: nowMS, AdvancedMS: nowMS}
	}
	advancedMS := share.UntilMS()
	if caughtUp {
		advancedMS = nowMS
	}
	s.AdvancedMS = max(s.AdvancedMS, advancedMS)
	return pace{SeenMS: nowMS, AdvancedMS: max(cmp.Or(s.Workers[worker].AdvancedMS, nowMS), advancedMS)}
}

// isStalled reports whether a worker is making no progress, or workers keep joining and leaving without
// making any.
func (s *state) isStalled(nowMS uint64) bool {
	for _, m := range s.Workers {
		if m.stalled() {
			return true
		}
	}
	return s.stalled() && !s.silentFor(stallMS, nowMS)
}

// hasLost reports whether the group needs changes that the table no longer retains. oldest holds the oldest
// retained positions of some of the shards.
func (s *state) hasLost(oldest []Range) bool {
	return s.Lost || slices.ContainsFunc(s.Ranges, func(r Range) bool {
		return slices.ContainsFunc(oldest, func(kept Range) bool {
			gone := r.At.History != kept.At.History || r.At.Version < kept.At.Version
			return gone && Overlap(r.Slots, kept.Slots).Valid()
		})
	})
}
